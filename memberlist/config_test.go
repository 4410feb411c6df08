package memberlist

import (
	"bytes"
	"fmt"
	"log"
	"net"
	"strings"
	"testing"
)

// What worked before and is probably not meant goes on working, and the log says so.
func TestTheLogTellsWhatIsProbablyNotMeant(t *testing.T) {
	key, w := []byte("a key of 16 byte"), new(wire)
	for _, c := range []struct {
		change func(*Config)
		want   string // empty: there is no warning
	}{
		{func(*Config) {}, ""},
		{func(c *Config) { c.SecretKey = key }, ""},
		{func(c *Config) { c.SecretKey = []byte("") }, "encryption is disabled"},
		{func(c *Config) { c.SecretKey = make([]byte, 32) }, "all 32 bytes of an encryption key are equal"},
		{func(c *Config) { c.SecretKey, c.GossipVerifyIncoming = key, false }, "accepting unencrypted traffic from any host"},
		{func(c *Config) { c.SecretKey, c.GossipVerifyIncoming, c.GossipVerifyOutgoing = key, false, false }, "sending unencrypted traffic"},
		{func(c *Config) { c.CIDRsAllowed, _ = ParseCIDRs([]string{"127.0.0.0/8", "0.0.0.0/0"}) }, ""},
		{func(c *Config) { c.CIDRsAllowed = []net.IPNet{{IP: net.IP{192, 0, 2, 1}}} },
			"192.0.2.1 has no valid mask and is treated as 0.0.0.0/0"},
		{func(c *Config) {
			c.CIDRsAllowed = []net.IPNet{{IP: net.IP{192, 0, 2, 0}, Mask: net.IPv4Mask(255, 0, 255, 0)}}
		}, "192.0.2.0 has no valid mask"},
	} {
		var text bytes.Buffer
		m := w.start(t, "a", func(cfg *Config) {
			cfg.Logger, cfg.LogOutput = log.New(&text, "", 0), nil
			c.change(cfg)
		})
		_ = m.Shutdown()
		if warned := strings.Contains(text.String(), "[WARN]"); warned != (c.want != "") || !strings.Contains(text.String(), c.want) {
			t.Errorf("the log has %q, want %q", &text, c.want)
		}
	}
}

func TestNobodyPrintsTheSecretKey(t *testing.T) {
	c := DefaultLANConfig()
	c.Name, c.SecretKey = "web", []byte("SECRET, SECRET!!")
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d", "%x"} {
		for _, value := range []any{c, *c, struct{ Config Config }{*c}} {
			text := fmt.Sprintf(verb, value)
			if strings.Contains(text, "SECRET") || strings.Contains(text, "83 69 67") || strings.Contains(text, "0x53, 0x45") ||
				strings.Contains(text, "534543") {
				t.Errorf("%s of a %T shows the key: %s", verb, value, text)
			}
			if verb != "%x" && !strings.Contains(text, "web") {
				t.Errorf("%s of a %T has no name: %s", verb, value, text)
			}
		}
	}
}
