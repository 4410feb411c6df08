package main

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
)

// outputTimeout is how long an agent that is ending waits for an output that blocks.
const outputTimeout = time.Second

// An errorLog is the agent's standard error. If that blocks, the agent loses lines, but keeps working and can still exit.
type errorLog struct {
	to    io.Writer
	queue logs.Queue
}

// logger returns a logger that never blocks.
func (l *errorLog) logger(level slog.Level) *slog.Logger {
	return l.queue.Before(slog.New(slog.NewTextHandler(l.to, &slog.HandlerOptions{Level: level})))
}

func (l *errorLog) flush() { l.queue.Flush(outputTimeout) }

// Write writes the error that has ended the agent, and gives up after outputTimeout.
func (l *errorLog) Write(b []byte) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), outputTimeout)
	defer cancel()
	if err := write(ctx, l.to, string(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// write stops waiting for w when ctx ends. The write itself cannot be interrupted, so it may complete later.
func write(ctx context.Context, w io.Writer, text string) error {
	written := make(chan error, 1)
	go func() {
		_, err := io.WriteString(w, text)
		written <- err
	}()
	select {
	case err := <-written:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
