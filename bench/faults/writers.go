package main

import (
	"net/netip"
	"time"
)

// A writer is the way in which a transport sends packets. It may block, and calls send unless it drops the packet.
type writer func(to netip.AddrPort, send func())

// dialTimeout is how long a transport that sends packets over TCP tries to reach a host.
const dialTimeout = 2 * time.Second

// overUDP never blocks.
func overUDP(*world) writer {
	return func(_ netip.AddrPort, send func()) { send() }
}

// dialing connects for each packet, and blocks only the caller that writes to an unreachable host.
func dialing(w *world) writer {
	return func(to netip.AddrPort, send func()) {
		if _, drops := w.dropsTCP.Load(to); drops {
			time.Sleep(dialTimeout)
			return
		}
		time.Sleep(w.roundTrip)
		send()
	}
}

// dropping is dskit's transport: a packet is dropped unless one of three workers takes it within 250 ms.
func dropping(w *world) writer { return pooled(w, 250*time.Millisecond) }

// blocking is like dropping, but a packet waits for its worker.
func blocking(w *world) writer { return pooled(w, time.Hour) }

func pooled(w *world, maxWait time.Duration) writer {
	workers := make(chan struct{}, 3)
	write := dialing(w)
	return func(to netip.AddrPort, send func()) {
		select {
		case workers <- struct{}{}:
			go func() {
				write(to, send)
				<-workers
			}()
		case <-time.After(maxWait):
		}
	}
}
