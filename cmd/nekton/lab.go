package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/lab"
	"github.com/nekton-go/nekton/sim"
)

const labHelp = `Serves an interactive SWIM lab that runs the real protocol code in the simulator. Crash nodes,
partition the network, rewind time, and watch each node's view of the cluster. Lessons are included.

  nekton lab                                     start with the first lesson
  nekton lab crash                               start with a built-in scenario (see nekton sim -list)
  nekton lab "start a,b,c" "wait 5s" "kill a"    start with these scenario lines

The lab listens on loopback only. In a checkout, "make lab" builds a static copy for a web server.
`

// showLab is nekton lab.
func showLab(ctx context.Context, c *command) error {
	listen := c.String("listen", "127.0.0.1:7901", "loopback `address` to serve on; port 0 picks a free port")
	args, err := c.parse(labHelp)
	switch {
	case err != nil:
		return err
	case len(args) == 1 && !strings.Contains(args[0], " "):
		if _, err := fs.Stat(sim.Scenarios, "stories/"+args[0]+".txt"); err != nil {
			return usageError{fmt.Errorf("unknown scenario %q; see nekton sim -list", args[0])}
		}
	}
	story := ""
	if len(args) > 0 {
		story = "#" + strings.NewReplacer("%2C", ",", "%3B", ";").Replace(url.QueryEscape(strings.Join(args, ";")))
	}
	return c.serve(ctx, *listen, "The lab", "/"+story, labHandler)
}

// serve serves a page on this machine until ctx ends. what says in a word or two what the page shows.
func (c *command) serve(ctx context.Context, listen, what, path string, handler func(addr string) http.Handler) error {
	if at, err := netip.ParseAddrPort(listen); err != nil || !at.Addr().IsLoopback() {
		return usageError{fmt.Errorf("-listen %s: want a loopback address, such as %s", listen, c.Lookup("listen").DefValue)}
	}
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: handler(l.Addr().String()), ReadHeaderTimeout: 10 * time.Second,
		BaseContext: func(net.Listener) context.Context { return ctx }}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	fmt.Fprintf(c.out, "%s is at http://%s%s until you press Ctrl-C.\n", what, l.Addr(), path)
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// mostStory is how many bytes a question to the simulator may have.
const mostStory = 1 << 20

// labHandler serves the page and the simulator, to pages from its own address only: another site could have a name that leads here.
func labHandler(addr string) http.Handler {
	var simulator lab.Simulator
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(lab.Files()))
	mux.HandleFunc("GET /texts", func(w http.ResponseWriter, _ *http.Request) {
		texts, err := simulator.Texts()
		reply(w, texts, err)
	})
	mux.HandleFunc("POST /play", func(w http.ResponseWriter, r *http.Request) {
		var question lab.Request
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, mostStory)).Decode(&question); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		answer, err := simulator.Answer(r.Context(), question)
		if errors.Is(err, lab.ErrTooLong) {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		reply(w, answer, err)
	})
	_, port, _ := net.SplitHostPort(addr)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != addr && r.Host != net.JoinHostPort("localhost", port) {
			http.Error(w, "this page is at http://"+addr+"/", http.StatusMisdirectedRequest)
			return
		}
		if r.Method == http.MethodPost && r.Header.Get("Content-Type") != "application/json" { // other sites may send none of these
			http.Error(w, "want application/json", http.StatusUnsupportedMediaType)
			return
		}
		w.Header().Set("Content-Security-Policy", "default-src 'self'; img-src 'self' data:")
		w.Header().Set("Cache-Control", "no-cache")
		mux.ServeHTTP(w, r)
	})
}

func reply(w http.ResponseWriter, answer any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // the browser has gone
}
