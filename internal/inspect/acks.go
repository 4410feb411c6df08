package inspect

import (
	"maps"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/inspect/pathlimits"
	"github.com/nekton-go/nekton/report"
)

// A process that is short of CPU may serve TCP during a test, and read its UDP socket only afterwards. No single test can tell that from a
// firewall. But a firewall drops the pings, whereas the process acks them in the end. So a node waits for acks after the test, too.

// A sentPing is a ping over UDP that a test has sent.
type sentPing struct {
	to    process
	at    time.Time
	acked chan struct{} // it has room for the acks to all pings of the test
}

// NoteAck is part of [engine.Inspector]. Any ack shows that a block has ended. The result must not outlast it, because package report
// infers the blocked direction from what each end has received lately.
func (in *Inspector) NoteAck(from netip.AddrPort, seq uint32) {
	p := &in.paths
	maps.DeleteFunc(p.results, func(_ process, r pathResult) bool { return r.addr == from && r.path == report.Nothing })

	ping, isAwaited := p.pings[seq]
	if !isAwaited {
		return
	}
	delete(p.pings, seq)
	ping.acked <- struct{}{}
	if time.Since(ping.at) < pathlimits.Timeout {
		return
	}

	p.lateAcks[ping.to] = time.Now()
	if result, isTested := p.results[ping.to]; isTested {
		result.path = p.allowForLateAcks(ping.to, result.path)
		p.results[ping.to] = result
	}
}

// allowForLateAcks corrects a result that rests on missing acks, if the member's acks have recently come too late for a test.
func (p *paths) allowForLateAcks(of process, result report.Path) report.Path {
	missesAcks := result == report.NoPackets || result == report.NoLong || result == report.Hanging
	if missesAcks && time.Since(p.lateAcks[of]) < pathlimits.ResultLifetime {
		return pathlimits.Slow
	}
	return result
}

// forgetOldPings bounds the memory for pings and late acks.
func (p *paths) forgetOldPings() {
	maps.DeleteFunc(p.pings, func(_ uint32, ping sentPing) bool { return time.Since(ping.at) >= pathlimits.ResultLifetime })
	maps.DeleteFunc(p.lateAcks, func(_ process, at time.Time) bool { return time.Since(at) >= pathlimits.ResultLifetime })
}
