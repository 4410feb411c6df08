// This program stands for an application of memberlist.
package main

import "github.com/hashicorp/memberlist"

func main() {
	config := memberlist.DefaultLocalConfig()
	config.BindAddr, config.BindPort = "127.0.0.1", 0
	list, err := memberlist.Create(config)
	if err != nil {
		panic(err)
	}
	println(list.NumMembers(), "member")
}
