package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/metrics"
	"github.com/nekton-go/nekton/status"
	"github.com/nekton-go/nekton/types"
)

const (
	leaveTimeout = 5 * time.Second
	readTimeout  = 10 * time.Second // of an HTTP request
)

// serve runs one node until ctx ends, or an HTTP server fails. The servers also run while the node waits for its site to become active.
func serve(ctx context.Context, o options) error {
	k, err := configure(o)
	if err != nil {
		return err
	}
	servers := []*http.Server{{Addr: o.admin, Handler: adminHandler(k), ReadTimeout: readTimeout}}
	if o.web != "" {
		registry := prometheus.NewRegistry()
		registry.MustRegister(metrics.NewGossip(k.node))
		servers = append(servers, &http.Server{Addr: o.web, Handler: monitoring(registry, k.node), ReadTimeout: readTimeout})
	}
	listeners := make([]net.Listener, len(servers))
	for i, server := range servers {
		if listeners[i], err = net.Listen("tcp", server.Addr); err != nil {
			return err
		}
		defer listeners[i].Close()
	}

	defer k.node.Stop(leaveTimeout) // if no peer acknowledges the leave, they detect a failure
	if err := k.start(o.firstMap); err != nil {
		return err
	}

	running, end := context.WithCancel(ctx)
	defer end()
	var group sync.WaitGroup
	failures := make([]error, len(servers))
	for i, server := range servers {
		group.Add(1)
		go func() {
			defer group.Done()
			defer end()
			if err := server.Serve(listeners[i]); !errors.Is(err, http.ErrServerClosed) {
				failures[i] = err
			}
		}()
	}
	k.followPeers(running)
	for _, server := range servers {
		_ = server.Close()
	}
	group.Wait()
	return errors.Join(failures...)
}

// configure checks the options, and returns the keeper of a node that has not started.
func configure(o options) (*keeper, error) {
	if o.name == "" || o.clusterFile == "" || o.keyFile == "" || o.mapFile == "" {
		return nil, errors.New("a node needs -name, -cluster, -keys and -map")
	}
	if !isLoopback(o.admin) {
		return nil, fmt.Errorf("-admin has no authentication, so it needs a loopback address, not %q", o.admin)
	}
	cluster, err := readCluster(o.clusterFile)
	if err != nil {
		return nil, fmt.Errorf("-cluster: %w", err)
	}
	id := types.NodeId(o.name)
	if _, isListed := cluster[id]; !isListed {
		return nil, fmt.Errorf("%s has no node %q", o.clusterFile, id)
	}
	keys, err := readKeys(o.keyFile)
	if err != nil {
		return nil, fmt.Errorf("-keys: %w", err)
	}
	node, err := newNode(id, cluster, keys, slog.Default())
	if err != nil {
		return nil, err
	}
	return &keeper{node: node, cluster: cluster, file: o.mapFile, logger: slog.With("node", id)}, nil
}

// monitoring serves /metrics, the dashboard and the probes.
func monitoring(registry *prometheus.Registry, node *gossip.Node) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.Handle("/", status.Handler(node))
	return mux
}
