package shard_test

import (
	"fmt"
	"log"

	"github.com/nekton-go/nekton/shard"
)

func ExampleNewPlacement() {
	placement, err := shard.NewPlacement([]shard.Member{
		{Name: "east-1", Zone: "east"}, {Name: "east-2", Zone: "east"},
		{Name: "west-1", Zone: "west", Weight: 2},
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, key := range []string{"invoices", "mail", "orders"} {
		owners := placement.Owners(key, 2)
		fmt.Println(key, "on", owners[0].Name, "with a replica on", owners[1].Name)
	}
	// Output:
	// invoices on east-1 with a replica on west-1
	// mail on east-2 with a replica on west-1
	// orders on east-1 with a replica on west-1
}
