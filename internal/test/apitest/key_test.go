package apitest

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/report"
)

var old, fresh = bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 16)

func TestKeysKeepOthersOut(t *testing.T) {
	with := func(keys ...[]byte) func(*nekton.Config) { return func(c *nekton.Config) { c.Keys = keys } }
	virtual(t, 3, with(old), func(c *cluster) {
		for _, change := range []func(*nekton.Config){nil, with(fresh)} {
			stranger := c.start(change)
			time.Sleep(20 * time.Second)
			if len(stranger.Members()) != 1 || len(c.nodes[0].Members()) != 3 {
				c.Errorf("the stranger knows %v", stranger.Members())
			}
			stranger.Kill()
		}
	})
}

// Nodes that encrypt what they send answer encrypted as well, though they take clear traffic.
func TestClearQuestionsGetEncryptedAnswers(t *testing.T) {
	secret := func(c *nekton.Config) {
		c.Keys, c.Values = [][]byte{old, nil}, map[string]any{"password": "secret"}
	}
	virtual(t, 2, secret, func(c *cluster) {
		stranger := c.start(nil)
		time.Sleep(20 * time.Second)
		for _, m := range stranger.Members() {
			if got, err := nekton.Get[string](m, "password"); err == nil {
				c.Errorf("a host without a key reads %q of %s", got, m.Name)
			}
		}
		if len(stranger.Members()) != 1 {
			c.Errorf("a host without a key knows %v", stranger.Members())
		}
	})
}

// A running cluster changes its key, or switches encryption on, in three steps. Nobody is suspected meanwhile.
func TestKeysChangeWhileTheClusterRuns(t *testing.T) {
	for _, before := range [][]byte{old, nil} {
		virtual(t, 5, func(c *nekton.Config) {
			if before != nil {
				c.Keys = [][]byte{before}
			}
		}, func(c *cluster) {
			for _, keys := range [][][]byte{{before, fresh}, {fresh, before}, {fresh}} {
				for i, n := range c.nodes {
					if err := n.SetKeys(keys...); err != nil {
						c.Fatal(err)
					}
					_ = n.Set("step", i)
					time.Sleep(3 * time.Second)
				}
			}
			for _, n := range c.nodes {
				if s := n.Stats(); s.Alive != 5 || s.FalseAlarms > 0 || s.Failed > 0 || len(s.Refused) > 0 || s.KeyUses == 0 ||
					s.KeyUses >= s.PacketsSent {
					c.Errorf("%s: %+v", n.Name(), s)
				}
			}
		})
	}
}

// Encryption that is off, or that takes clear traffic, is never silent. The log says it once for each change.
func TestTheLogTellsWhatIsOddAboutKeys(t *testing.T) {
	const (
		empty, clear, takes = "encryption is disabled: ", "sending and accepting unencrypted traffic",
			"accepting unencrypted traffic: a key"
		filled, text, digits = "all bytes are equal", "text instead of random bytes", "32 hex digits were decoded as base64"
	)
	random, other := []byte("\x8f3\xd1k\x00\x9a\xf4\x1c\xe2\x10\x7f\xc8\x05\xb6\x2e\x91"),
		[]byte("\x8f3\xd1k\x00\x9a\xf4\x1c\xe2\x10\x7f\xc8\x05\xb6\x2e\x92")
	hex, _ := nekton.ParseKeys([]byte("00112233445566778899aabbccddeeff"))
	virtual(t, 1, nil, func(c *cluster) {
		told := map[string]int{}
		check := func(what string, warnings ...string) {
			c.Helper()
			synctest.Wait()
			for _, warning := range warnings {
				told[warning]++
			}
			for _, warning := range []string{empty, clear, takes, filled, text, digits} {
				if got := c.log.Count(warning); got != told[warning] {
					c.Errorf("%s: the log has %q %d times, want %d", what, warning, got, told[warning])
				}
			}
		}
		check("Start without keys")
		n := c.start(func(cfg *nekton.Config) { cfg.Keys = [][]byte{} })
		check("Start with an empty list", empty)
		for _, step := range []struct {
			what     string
			keys     [][]byte
			warnings []string
		}{
			{"a good key", [][]byte{random}, nil},
			{"no keys any more", nil, []string{empty}},
			{"the first step", [][]byte{nil, random}, []string{clear}},
			{"the second step", [][]byte{random, nil}, []string{takes}},
			{"the second step again", [][]byte{random, nil}, nil},
			{"another key, and clear traffic still", [][]byte{other, nil}, []string{takes}},
			{"the third step", [][]byte{random}, nil},
			{"a key that nobody has filled", [][]byte{make([]byte, 32)}, []string{filled}},
			{"hex that was not decoded", [][]byte{[]byte("00112233445566778899aabbccddeeff")}, []string{text}},
			{"hex that was taken for base64", hex, []string{digits}},
		} {
			if err := n.SetKeys(step.keys...); err != nil {
				c.Errorf("%s: %v", step.what, err)
			}
			check(step.what, step.warnings...)
		}
	})
}

// Whatever is printed or logged, no key is in it. Package fmt prints a []byte in many ways.
func TestNobodyPrintsKeys(t *testing.T) {
	secret := []byte("SECRET, SECRET!!")
	virtual(t, 1, func(c *nekton.Config) { c.Keys = [][]byte{secret} }, func(c *cluster) {
		config := nekton.Config{Name: "web", Keys: [][]byte{secret, nil}}
		type program struct{ Cluster nekton.Config }
		for _, value := range []any{config, &config, program{config}, &program{config}, []nekton.Config{config}, c.nodes[0],
			struct{ n *nekton.Node }{c.nodes[0]}} {
			var log bytes.Buffer
			slog.New(slog.NewTextHandler(&log, nil)).Info("x", "value", value)
			slog.New(slog.NewJSONHandler(&log, nil)).Info("x", "value", value)
			for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d", "%x", "%X", "%o", "%08b", "% x", "%#x"} {
				fmt.Fprintf(&log, verb+"\n", value)
			}
			for _, form := range []string{"SECRET", "83 69 67", "53455", "53 45", "0x53", "123 105", "1010011 ", "U0VDUkVU"} {
				if strings.Contains(log.String(), form) {
					c.Errorf("%T shows its key as %s:\n%s", value, form, &log)
				}
			}
		}
		if text := fmt.Sprint(config); !strings.Contains(text, "Name:web") || !strings.Contains(text, "Keys:2") {
			c.Errorf("it is printed as %s", text)
		}
	})
}

// A recorder keeps the first packets that a node receives, and can deliver them again.
type recorder struct {
	nekton.Network
	mu      sync.Mutex
	off     bool
	packets []recorded
	again   chan recorded
}

type recorded struct {
	data []byte
	from net.Addr
}

func (r *recorder) ListenPacket(network, address string) (net.PacketConn, error) {
	conn, err := r.Network.ListenPacket(network, address)
	if err != nil {
		return nil, err
	}
	return &recordedConn{conn, r}, nil
}

type recordedConn struct {
	net.PacketConn
	*recorder
}

func (c *recordedConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(b)
		if err != nil {
			return n, from, err
		}
		c.mu.Lock()
		off := c.off
		if !off && len(c.packets) < 1000 {
			c.packets = append(c.packets, recorded{bytes.Clone(b[:n]), from})
		}
		c.mu.Unlock()
		if !off {
			return n, from, nil
		}
		select { // an attacker's packet wakes us, and an old one takes its place
		case old := <-c.again:
			return copy(b, old.data), old.from, nil
		default:
		}
	}
}

// A node that is cut off loses its majority and stays out of it, though an attacker sends it old
// packets again, with a key and without.
func TestOldPacketsKeepNobodyInTheMajority(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, keys := range [][][]byte{nil, {old}} {
		var victim *recorder
		virtual(t, 5, func(c *nekton.Config) {
			c.Keys, c.Voters = keys, []string{"n0", "n1", "n2", "n3", "n4"}
			if c.Name == "n0" {
				victim = &recorder{Network: c.Network, again: make(chan recorded, 1)}
				c.Network = victim
			}
		}, func(c *cluster) {
			time.Sleep(time.Minute)
			if !c.nodes[0].InMajority() {
				c.Fatal("it is not in the majority")
			}
			m, _ := c.nodes[0].Member("n0")
			_, send := attack(c)
			c.Split([]string{"n0", "attacker"})
			victim.mu.Lock()
			victim.off = true
			victim.mu.Unlock()
			cut, in := time.Now(), time.Duration(0)
			for i := 0; time.Since(cut) < 10*time.Minute; i++ {
				victim.again <- victim.packets[i%len(victim.packets)]
				send([]byte("x"), m.Addr)
				time.Sleep(100 * time.Millisecond)
				if c.nodes[0].InMajority() {
					in += 100 * time.Millisecond
				}
			}
			if in > 15*time.Second {
				c.Errorf("with %d keys: it was in the majority for %v of ten minutes", len(keys), in)
			}
		})
	}
}

// attack returns a host that is no member, and a function that sends packets from there.
func attack(c *cluster) (nekton.Network, func(b []byte, to netip.AddrPort)) {
	host := c.Host("attacker")
	l, err := host.Listen("tcp", ":7946")
	if err != nil {
		c.Fatal(err)
	}
	conn, err := host.ListenPacket("udp", l.Addr().String())
	if err != nil {
		c.Fatal(err)
	}
	return host, func(b []byte, to netip.AddrPort) { _, _ = conn.WriteTo(b, net.UDPAddrFromAddrPort(to)) }
}

// A question that came encrypted is answered, even if the node has other keys by then, or none.
func TestAKeyMayGoWhileAQuestionIsOpen(t *testing.T) {
	virtual(t, 2, func(c *nekton.Config) { c.Keys = [][]byte{old} }, func(c *cluster) {
		for i, keys := range [][][]byte{{fresh}, nil} {
			n := c.nodes[i]
			n.Handle("topic", func(nekton.Message) ([]byte, error) { return []byte("answer"), n.SetKeys(keys...) })
			if answer, err := c.nodes[1-i].Ask(c.Context(), n.Name(), "topic", nil); string(answer) != "answer" {
				c.Errorf("with %d keys: %q, %v", len(keys), answer, err)
			}
			_ = n.SetKeys(old)
		}
	})
}

// An empty key may be from a variable that is not set. It does not switch encryption off.
func TestAnEmptyKeyIsRefused(t *testing.T) {
	virtual(t, 1, func(c *nekton.Config) { c.Keys = [][]byte{old} }, func(c *cluster) {
		for _, keys := range [][][]byte{{{}}, {nil}, {{}, old}, {old, {}}, {nil, old, {}}} {
			if err := c.nodes[0].SetKeys(keys...); !errors.Is(err, nekton.ErrConfig) {
				c.Errorf("SetKeys(%x): %v", keys, err)
			}
			if _, err := nekton.Start(nekton.Config{Keys: keys, Network: c.Host("other")}); !errors.Is(err, nekton.ErrConfig) {
				c.Errorf("Start with %x: %v", keys, err)
			}
		}
	})
}

func TestNodesFollowTheirKeyFile(t *testing.T) {
	const first, second = "q1w2e3r4t5y6u7i8o9p0aA==\n", "Z1w2e3r4t5y6u7i8o9p0aA==\n"
	file := filepath.Join(t.TempDir(), "keys")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("none\n")
	virtual(t, 3, func(c *nekton.Config) { c.KeyFile = file }, func(c *cluster) {
		for _, text := range []string{"none\n" + first, first + "none\n", first, first + second, second + first, second} {
			write(text)
			time.Sleep(3 * time.Second)
		}
		if !c.all(3) || c.log.Count("rejected") > 0 || c.log.Count("key file reloaded") != 3*6 {
			c.Errorf("the nodes have not followed undisturbed:\n%s", &c.log)
		}
		client := nekton.Config{KeyFile: file, Network: c.Host("client")}
		if _, err := client.Inspect(c.Context(), "n1", report.Question{}); err != nil {
			c.Error(err)
		}
		write(first)
		if _, err := client.Inspect(c.Context(), "n1", report.Question{}); !errors.Is(err, nekton.ErrRefused) {
			c.Errorf("a query with the removed key: %v", err)
		}
	})
}

func TestStartRefusesAnUnusableKeyFile(t *testing.T) {
	const key = "q1W2e3r4t5y6u7i8o9p0aA=="
	dir := t.TempDir()
	for want, config := range map[string]nekton.Config{
		filepath.Join(dir, "missing"): {KeyFile: filepath.Join(dir, "missing")},
		"is a directory":              {KeyFile: dir},
		"either Keys or KeyFile":      {KeyFile: dir, Keys: [][]byte{old}},
		"looks like a key":            {KeyFile: key},
	} {
		_, err := nekton.Start(config)
		if text := fmt.Sprint(err, config); !errors.Is(err, nekton.ErrConfig) || !strings.Contains(text, want) || strings.Contains(text, key) {
			t.Errorf("want %q, got %s", want, text)
		}
	}
}
