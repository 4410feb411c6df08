package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"testing"
	"time"
)

func TestTheNodeIsLiveWhileStartWaits(t *testing.T) {
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		check(err)
		return l
	}
	seed, web := listen(), listen()
	check(web.Close())
	t.Chdir(t.TempDir())
	const cluster = `{"e":{"Addr":"127.0.0.1:0","ClusterDomain":"east"},"w":{"Addr":"%v","ClusterDomain":"west"}}`
	check(os.WriteFile("cluster", fmt.Appendf(nil, cluster, seed.Addr()), 0o600))
	check(os.WriteFile("keys", []byte("q1w2e3r4t5y6u7i8o9p0aA=="), 0o600))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		defer seed.Close()
		ended <- serve(ctx, options{name: "e", clusterFile: "cluster", keyFile: "keys", mapFile: "map",
			firstMap: `{"number":1,"active":["east"]}`, web: web.Addr().String(), admin: "127.0.0.1:0"})
	}()
	defer func() {
		stop()
		t.Log(<-ended)
	}()

	join, err := seed.Accept() // the seed never answers
	if err != nil {
		t.Fatal(err)
	}
	defer join.Close()
	client := http.Client{Timeout: 4 * time.Second}
	response, err := client.Get(fmt.Sprint("http://", web.Addr(), "/live"))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Error(response.Status)
	}
}
