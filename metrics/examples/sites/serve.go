package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/errgroup"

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
func serve(ctx context.Context, o options) (err error) {
	k, err := configure(o)
	if err != nil {
		return err
	}
	admin, err := net.Listen("tcp", o.admin)
	if err != nil {
		return err
	}
	defer admin.Close()
	defer k.node.Stop(leaveTimeout) // if no peer acknowledges the leave, they detect a failure

	ctx, end := context.WithCancel(ctx)
	servers, ctx := errgroup.WithContext(ctx)
	defer func() {
		end()
		err = errors.Join(err, servers.Wait())
	}()

	// The probes are served first, because Start waits for seeds that do not answer. Maps are taken only once it has returned.
	if o.web != "" {
		web, err := net.Listen("tcp", o.web)
		if err != nil {
			return err
		}
		registry := prometheus.NewRegistry()
		registry.MustRegister(metrics.NewGossip(k.node))
		servers.Go(func() error { return serveHTTP(ctx, web, monitoring(registry, k.node)) })
	}
	if err := k.start(o.firstMap); err != nil {
		return err
	}
	servers.Go(func() error { return serveHTTP(ctx, admin, adminHandler(k)) })
	k.followPeers(ctx)
	return nil
}

// serveHTTP serves until ctx ends.
func serveHTTP(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, ReadTimeout: readTimeout}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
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
	node, err := newNode(id, cluster, keySource{file: o.keyFile}, slog.Default())
	if err != nil {
		return nil, err
	}
	return &keeper{node: node, cluster: cluster, file: o.mapFile, logger: slog.With("node", id)}, nil
}

// monitoring serves /metrics and the probes, and over loopback the dashboard.
func monitoring(registry *prometheus.Registry, node *gossip.Node) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.Handle("/", status.Handler(node))
	return mux
}
