package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

const maxPost = 4096 // bytes

type server struct {
	node    *nekton.Node
	group   *shard.Group
	client  *http.Client
	storage storage
	tables  sync.Map // the *table of each key that runs here
}

func newServer(node *nekton.Node, client *http.Client, storage storage) (*server, error) {
	group, err := shard.Join(node, lease.New(node), shard.Config{Name: "rooms"})
	if err != nil {
		return nil, err
	}
	return &server{node: node, group: group, client: client, storage: storage}, nil
}

// run serves rooms and clients. When ctx ends, it hands the rooms over, and then gives the clients' requests a second.
func (s *server) run(ctx context.Context, listener net.Listener) error {
	defer s.group.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("/{room}", handle(s.forward))
	mux.HandleFunc("POST /owner/{room}", handle(s.post))
	mux.HandleFunc("GET /owner/{room}", handle(s.follow))
	web := &http.Server{Handler: mux}
	defer web.Close()
	go web.Serve(listener)
	err := s.serveKeys(ctx)
	last, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = web.Shutdown(last) // it times out if streams of other members' rooms are open
	return err
}

// handle reads a request's body for f, and responds with its error.
func handle(f func(w http.ResponseWriter, r *http.Request, body []byte) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxPost))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		} else if err := f(w, r, body); err != nil {
			http.Error(w, err.Error(), statusOf(err))
		}
	}
}

func (s *server) post(w http.ResponseWriter, r *http.Request, body []byte) error {
	return s.use(r.Context(), r.PathValue("room"), func(room *room) error {
		number, err := room.post(string(body))
		if err == nil {
			fmt.Fprintln(w, number)
		}
		return err
	})
}

// follow streams a room's posts. Only the subscription is a request, so the stream holds back no move.
func (s *server) follow(w http.ResponseWriter, r *http.Request, _ []byte) error {
	var followed *room
	if err := s.use(r.Context(), r.PathValue("room"), func(room *room) error { followed = room; return nil }); err != nil {
		return err
	}
	after, _ := strconv.Atoi(r.FormValue("after"))
	for number, text := range followed.follow(r.Context(), max(after, 0)) {
		fmt.Fprintf(flusher{w}, "%d %q\n", number, text)
	}
	return nil
}

// A flusher sends each write to the client at once.
type flusher struct{ http.ResponseWriter }

func (f flusher) Write(b []byte) (int, error) {
	n, err := f.ResponseWriter.Write(b)
	return n, errors.Join(err, http.NewResponseController(f.ResponseWriter).Flush())
}
