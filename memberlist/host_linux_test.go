package memberlist

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

// The host resembles a Kubernetes node, with an interface for each pod and an address for each service. Its uplink comes last, so a search
// that stops at the first usable address gains nothing.
func TestStartingReadsTheHostsAddressesOnlyAFewTimes(t *testing.T) {
	skipIfShort(t)
	if !isInOwnNetwork(t) {
		return
	}
	const pods, services, maxReads = 60, 1000, 10
	script := "link set lo up\nlink add services type veth peer name unused\n"
	for i := range services {
		script += fmt.Sprintf("addr add 10.96.%d.%d/32 dev services\n", i/250, i%250+1)
	}
	for i := range pods / 2 {
		script += addLink(fmt.Sprint("pod", i))
	}
	script += addLink("uplink") + "addr add 10.9.0.1/24 dev uplink\nroute add default dev uplink\n"
	configureHost(t, script)

	oneRead := allocatedBy(func() { _, _ = net.InterfaceAddrs() })
	for api, start := range starters(t) {
		var addr string
		reads := allocatedBy(func() { addr = start() }) / oneRead
		if reads > maxReads || addr != "10.9.0.1" {
			t.Errorf("%s advertises %s, and allocates as much as %d reads of the host's addresses", api, addr, reads)
		}
	}
}

// starters has a function for each API that starts a node on the wildcard address, and returns the IP address that the node shows.
func starters(t *testing.T) map[string]func() string {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	silent := slog.New(slog.DiscardHandler)
	return map[string]func() string{
		"package nekton": func() string {
			node, err := nekton.Start(nekton.Config{Name: "a", Listen: ":7001", Keys: [][]byte{make([]byte, 16)}, Logger: silent})
			check(err)
			t.Cleanup(node.Kill)
			return node.Members()[0].Addr.Addr().String()
		},
		"package gossip": func() string {
			node, err := gossip.NewNode(gossip.Config{Name: "a", Listen: ":7002", Logger: silent})
			check(err)
			check(node.Start(types.GossipStartConfiguration{}))
			t.Cleanup(func() { _ = node.Stop(0) })
			return node.GetNodes()[0]
		},
		"the drop-in": func() string {
			c := DefaultLANConfig()
			c.LogOutput = io.Discard
			m, err := Create(c)
			check(err)
			t.Cleanup(func() { _ = m.Shutdown() })
			return m.LocalNode().Addr.String()
		},
	}
}

func TestTheHostsAddressesAreInTheOrderOfPackageNet(t *testing.T) {
	skipIfShort(t)
	if !isInOwnNetwork(t) {
		return
	}
	configureHost(t, "link set lo up\n"+addLink("first")+addLink("second")+`link add name closed type veth peer name unused
addr add 10.0.0.9/32 dev lo
addr add 10.4.0.1/24 dev closed
addr add 10.3.0.1/24 dev second
addr add 10.3.0.2/24 dev second label second:alias
addr add 10.2.0.1 peer 10.2.0.2 dev first
addr add fd00::1/64 dev first
addr add fd01::1 peer fd01::2 dev first
addr add 10.1.0.1/24 dev first
`)

	var want []netip.Addr
	for _, name := range []string{"first", "second"} {
		in, err := net.InterfaceByName(name)
		if err != nil {
			t.Fatal(err)
		}
		addrs, _ := in.Addrs()
		for _, a := range addrs {
			want = append(want, netip.MustParsePrefix(a.String()).Addr())
		}
	}
	got, err := transport.HostAddrs()

	// The kernel adds link-local addresses at any time.
	got = slices.DeleteFunc(got, netip.Addr.IsLinkLocalUnicast)
	want = slices.DeleteFunc(want, netip.Addr.IsLinkLocalUnicast)
	if err != nil || len(want) != 6 || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

// isInOwnNetwork reports whether the test has network and mount namespaces of its own. If not, it runs the test again in new ones.
func isInOwnNetwork(t *testing.T) bool {
	const marker = "NEKTON_TEST_NAMESPACE"
	if os.Getenv(marker) != "" {
		return true
	}
	if out, err := exec.Command("unshare", "-rnm", "ip", "link", "add", "type", "veth").CombinedOutput(); err != nil {
		t.Skipf("needs unshare, ip and user namespaces: %v: %s", err, out)
	}
	child := exec.Command("unshare", "-rnm", os.Args[0], "-test.run", "^"+strings.ReplaceAll(t.Name(), "/", "$/^")+"$")
	child.Env = append(os.Environ(), marker+"=1")
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

// addLink returns the commands of ip that add a running interface, and its other end.
func addLink(name string) string {
	return fmt.Sprintf("link add %s type veth peer name to-%[1]s\nlink set to-%[1]s up\nlink set %[1]s up\n", name)
}

func runIP(t *testing.T, script string) {
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(script)
	if out, err := ip.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// configureHost runs commands of ip, and waits until all interfaces that are up are running.
func configureHost(t *testing.T, script string) {
	runIP(t, script)
	isStarting := func(in net.Interface) bool { return in.Flags&(net.FlagUp|net.FlagRunning) == net.FlagUp }
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(20 * time.Millisecond) {
		if interfaces, err := net.Interfaces(); err == nil && !slices.ContainsFunc(interfaces, isStarting) {
			return
		}
	}
	t.Fatal("some interfaces are up, but not running")
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestAMessageToANameWithBothFamiliesGoesToIPv4(t *testing.T) {
	skipIfShort(t)
	if !isInOwnNetwork(t) {
		return
	}
	configureHost(t, "link set lo up\n")
	hosts := filepath.Join(t.TempDir(), "hosts")
	if err := os.WriteFile(hosts, []byte("::1 localhost\n127.0.0.1 localhost\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount(hosts, "/etc/hosts", "", syscall.MS_BIND, ""); err != nil {
		t.Skip(err)
	}
	p := newProgram("")
	receiver, err := createOnHost(t, func(c *Config) { c.BindAddr, c.Delegate = "127.0.0.1", p })
	sender, senderErr := createOnHost(t, func(*Config) {})
	if err != nil || senderErr != nil {
		t.Fatal(err, senderErr)
	}
	for _, host := range []string{"localhost", ""} {
		if err := sender.SendToAddress(Address{Addr: fmt.Sprint(host, ":", receiver.LocalNode().Port)}, []byte(host)); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the message arrives", func() bool { return p.has("message " + host) })
	}
}
