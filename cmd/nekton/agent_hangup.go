package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// hangups returns a channel for SIGHUP, which no longer ends the process until the caller passes the channel to [signal.Stop].
func hangups() chan os.Signal {
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	return hangup
}

// leaveWithTerminal calls leave when a SIGHUP means that the terminal was closed.
func leaveWithTerminal(ctx context.Context, hangup <-chan os.Signal, leave func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangup:
			if !hasTerminal() {
				leave()
			}
		}
	}
}

// hasTerminal reports whether there is a terminal that can end this process.
func hasTerminal() bool {
	terminal, err := os.Open("/dev/tty")
	if err == nil {
		_ = terminal.Close()
	}
	return err == nil
}
