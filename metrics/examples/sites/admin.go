package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/nekton-go/nekton/types"
)

const maxMapBytes = 64 << 10

// adminHandler serves GET and PUT /map. It has no authentication, so every user of the host can change the cluster's active map.
func adminHandler(k *keeper) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /map", k.listMaps)
	mux.HandleFunc("PUT /map", k.putMap)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isLoopback(r.Host) { // with DNS rebinding, a web page can reach a loopback port
			http.Error(w, "use a loopback address as the host", http.StatusMisdirectedRequest)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

func isLoopback(address string) bool {
	host := (&url.URL{Host: address}).Hostname()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

func (k *keeper) putMap(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxMapBytes))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	err = k.accept(string(body), "")
	switch {
	case errors.Is(err, errInvalidMap):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case errors.Is(err, errRefusedMap):
		http.Error(w, err.Error(), http.StatusConflict)
	case err != nil:
		http.Error(w, err.Error()+"; remove the cause, and repeat the request", http.StatusInternalServerError)
	default:
		fmt.Fprintln(w, k.node.NodeId(), "has stored and applied the map")
		fmt.Fprint(w, k.warnOfIgnored(string(body)))
	}
}

// listMaps prints the last map that this node has received from each node. A node that is out of reach may have a later one.
func (k *keeper) listMaps(w http.ResponseWriter, _ *http.Request) {
	state := k.node.GetLocalState()
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NODE\tSTATUS\tMAP")
	for _, id := range slices.Sorted(maps.Keys(state)) {
		text, isPublished := state[id].Value[mapKey].(string)
		if !isPublished {
			text = "unknown"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", id, short(state[id].Status), text)
	}
	_ = table.Flush() // it fails only if the client has gone
}

func short(s types.NodeStatus) string { return strings.TrimPrefix(s.String(), "NODE_STATUS_") }
