package diagnosis

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport/network"
)

var errExpired = errors.New("tls: certificate has expired")

// A certifiedHost imitates a network with TLS. When its certificate has expired, open connections go on working, and new ones fail.
type certifiedHost struct {
	hostNetwork
	hasUDP     bool
	failsLate  bool // the dial succeeds and the first read fails, as it does if the server rejects the client
	hasExpired *atomic.Bool
}

func (h certifiedHost) ListenPacket(network, address string) (net.PacketConn, error) {
	if !h.hasUDP {
		return nil, errors.ErrUnsupported
	}
	return h.hostNetwork.ListenPacket(network, address)
}

func (h certifiedHost) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := h.hostNetwork.Dial(ctx, network, address)
	if err != nil || !h.hasExpired.Load() {
		return conn, err
	}
	conn.Close()
	if h.failsLate {
		return rejectedConn{conn}, nil
	}
	return nil, errExpired
}

type rejectedConn struct{ net.Conn }

func (rejectedConn) Write(b []byte) (int, error) { return len(b), nil }
func (rejectedConn) Read([]byte) (int, error)    { return 0, errExpired }

// certify restarts all nodes on such hosts, and returns the function that lets their certificates expire.
func (w *world) certify(hasUDP, failsLate bool) (expire func()) {
	hasExpired := new(atomic.Bool)
	for _, name := range w.names {
		w.stop(name, true)
	}
	for _, name := range w.names {
		w.start(name, settings{network: certifiedHost{w.Host(name).(hostNetwork), hasUDP, failsLate, hasExpired}})
	}
	time.Sleep(time.Minute)
	return func() { hasExpired.Store(true) }
}

// publishLarge makes a node publish a value that fits no packet.
func (w *world) publishLarge(name string) {
	value := make([]byte, 3000)
	rand.Read(value)
	if g := w.gossips[name]; g != nil {
		g.UpdateSelf("routes", value)
	} else if err := w.nodes[name].Set("routes", value); err != nil {
		w.t.Fatal(err)
	}
}

const cannotConnect = "member responds to probes but"

func (w *world) awaitWarning(want string, unwanted ...string) {
	w.t.Helper()
	w.log.Take()
	w.publishLarge("n00")
	testkit.Until(w.t, time.Minute, time.Second, "a warning", func() bool { return w.log.Count(cannotConnect) > 0 })
	for _, line := range w.log.Take() {
		w.expectNames(line, "error=", want)
		for _, word := range unwanted {
			if strings.Contains(line, word) {
				w.t.Errorf("%q is in %s", word, line)
			}
		}
	}
}

func eachAPI(t *testing.T, name string, f func(*world)) {
	for api, isGossip := range map[string]bool{"nekton": false, "gossip": true} {
		t.Run(api+"/"+name, func(t *testing.T) { play(t, isGossip, 3, 3, f) })
	}
}

func TestMetadataThatAFirewallHoldsUpIsReported(t *testing.T) {
	blocked := link{To: "n02", Only: nektontest.TCP}
	for name, block := range map[string]func(*world){
		"it drops":   func(w *world) { w.Cut(blocked) },
		"it rejects": func(w *world) { w.Break(blocked, network.Fault{Refuse: true}) },
		"far away":   func(w *world) { w.Delay(link{}, 75*ms, 80*ms); time.Sleep(time.Minute); w.Cut(blocked) },
	} {
		eachAPI(t, name, func(w *world) {
			block(w)
			w.awaitWarning("check the firewalls")
			w.expectOne("TCP blocked", "n02")
		})
	}
}

func TestMetadataThatAnExpiredCertificateHoldsUpIsReported(t *testing.T) {
	for _, c := range []struct{ hasUDP, failsLate bool }{{false, false}, {false, true}, {true, false}} {
		eachAPI(t, fmt.Sprintf("%+v", c), func(w *world) {
			w.certify(c.hasUDP, c.failsLate)()
			w.awaitWarning(errExpired.Error(), "UDP", "firewall")
			var member report.Source = w.nodes["n00"] // the command has no certificate
			if w.isGossip {
				member = w.gossips["n00"]
			}
			found := w.doctor(member)
			if len(found) != 1 || found[0].Kind != "TCP blocked" || !strings.Contains(found[0].Do, "certificate") {
				w.t.Errorf("doctor finds %+v", found)
			}
		})
	}
}

func TestAMemberThatIsDownCausesNoWarningOfMetadata(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"its host fails": func(w *world) { w.Cut(link{To: "n00"}) },
		"it restarts":    func(w *world) { w.stop("n00", false); time.Sleep(time.Second); w.start("n00", settings{}) },
		"its proxy restarts": func(w *world) {
			time.AfterFunc(4*time.Second, w.Break(link{To: "n00", Only: nektontest.TCP}, network.Fault{Refuse: true}))
		},
	} {
		eachAPI(t, name, func(w *world) {
			w.publishLarge("n00")
			w.publishLarge("n01")
			fault(w)
			time.Sleep(2 * time.Minute)
			if w.log.Count(cannotConnect)+w.log.Count("rejected traffic") > 0 {
				w.t.Error(w.log.String())
			}
		})
	}
}
