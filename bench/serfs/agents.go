package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/nekton-go/nekton/bench/posix"
)

// An agent is one of serf's, with its settings for a LAN.
type agent struct {
	*serf.Serf
	firewall *firewall // nil without firewallEnv

	mu     sync.Mutex
	failed []string // members that were declared dead
	heard  []string // user events
	doubts int      // lines of its log about suspicions
}

var firstKey = []byte("0123456789abcdef")

func startAgent(name string) (*agent, error) {
	a, events := new(agent), make(chan serf.Event, 1024)
	c := serf.DefaultConfig()
	c.Init()
	c.NodeName, c.LogOutput, c.EventCh = name, a, events
	m := c.MemberlistConfig
	m.BindAddr, m.BindPort, m.AdvertisePort, m.LogOutput, m.SecretKey = "127.0.0.1", 0, 0, a, firstKey
	var err error
	if os.Getenv(firewallEnv) != "" {
		if a.firewall, err = addFirewall(c); err != nil {
			return nil, err
		}
	}
	if a.Serf, err = serf.Create(c); err == nil {
		go a.follow(events)
	}
	return a, err
}

func (a *agent) follow(events <-chan serf.Event) {
	for e := range events {
		a.mu.Lock()
		switch e := e.(type) {
		case serf.UserEvent:
			a.heard = append(a.heard, e.Name)
		case serf.MemberEvent:
			for _, m := range e.Members {
				if e.Type == serf.EventMemberFailed {
					a.failed = append(a.failed, m.Name)
				}
			}
		}
		a.mu.Unlock()
	}
}

// Write takes lines of the log.
func (a *agent) Write(line []byte) (int, error) {
	for _, doubt := range []string{"no acks received", "a suspect message", "does not answer", "false report about this node"} {
		if strings.Contains(string(line), doubt) {
			a.mu.Lock()
			a.doubts++
			a.mu.Unlock()
		}
	}
	return len(line), nil
}

func (a *agent) addr() string {
	self := a.LocalMember()
	return net.JoinHostPort(self.Addr.String(), strconv.Itoa(int(self.Port)))
}

func (a *agent) living() (count int) {
	for _, m := range a.Members() {
		if m.Status == serf.StatusAlive {
			count++
		}
	}
	return count
}

// A group is the agents of one process. It does what lines of its input say, and answers each with one line.
type group []*agent

func runGroup(prefix string, size int, in io.Reader, out io.Writer) error {
	var g group
	for i := range size {
		a, err := startAgent(fmt.Sprint(prefix, i))
		if err != nil {
			return err
		}
		g = append(g, a)
	}
	fmt.Fprintln(out, g[0].addr())
	for lines := bufio.NewScanner(in); lines.Scan(); {
		answer, err := g.do(strings.Fields(lines.Text()))
		if err != nil {
			answer = "error: " + strings.ReplaceAll(err.Error(), "\n", "; ")
		}
		fmt.Fprintln(out, answer)
	}
	return nil
}

func (g *group) do(words []string) (answer string, err error) {
	first, what := (*g)[0], ""
	if len(words) > 1 {
		what = words[1]
	}
	switch words[0] {
	case "join":
		return "", g.each(func(a *agent) error { _, err := a.Join([]string{what}, true); return err })
	case "alive": // waits until all know so many
		n, _ := strconv.Atoi(what)
		return "", g.until(func(a *agent) bool { return a.living() == n })
	case "members": // in any state
		return strconv.Itoa(first.NumNodes()), nil
	case "listed": // waits until all have so many, in any state
		n, _ := strconv.Atoi(what)
		return "", g.until(func(a *agent) bool { return a.NumNodes() == n })
	case "block": // these addresses, and no others
		return "", g.each(func(a *agent) error { a.firewall.block(words[1:]); return nil })
	case "force-leave":
		return "", first.RemoveFailedNodePrune(what)
	case "event":
		return "", first.UserEvent(what, nil, false)
	case "heard": // waits until all have heard an event
		return "", g.until(func(a *agent) bool {
			a.mu.Lock()
			defer a.mu.Unlock()
			return slices.Contains(a.heard, what)
		})
	case "tag":
		return "", first.SetTags(map[string]string{"tag": what})
	case "tagged": // waits until all know somebody with a tag
		return "", g.until(func(a *agent) bool {
			return slices.ContainsFunc(a.Members(), func(m serf.Member) bool { return m.Tags["tag"] == what })
		})
	case "install", "use", "remove": // a key, at all members
		keys := first.KeyManager()
		change := map[string]func(string) (*serf.KeyResponse, error){"install": keys.InstallKey, "use": keys.UseKey, "remove": keys.RemoveKey}
		r, err := change[words[0]](what)
		return strconv.Itoa(r.NumResp), err
	case "leave":
		return "", g.each(func(a *agent) error { return errors.Join(a.Leave(), a.Shutdown()) })
	case "failed": // members that all agents have seen fail
		for _, a := range *g {
			a.mu.Lock()
			answer += strings.Join(a.failed, " ") + " "
			a.mu.Unlock()
		}
		return answer, nil
	case "doubts":
		doubts := 0
		for _, a := range *g {
			a.mu.Lock()
			doubts += a.doubts
			a.mu.Unlock()
		}
		return strconv.Itoa(doubts), nil
	case "used": // seconds of the CPU, and bytes ever allocated
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return fmt.Sprint(posix.CPUSeconds(), " ", m.TotalAlloc), nil
	}
	return "", fmt.Errorf("nobody knows what %q is", words)
}

func (g *group) each(f func(*agent) error) error {
	errs, group := make([]error, len(*g)), sync.WaitGroup{}
	for i, a := range *g {
		group.Go(func() { errs[i] = f(a) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// until waits until something holds at all agents, for two minutes at most.
func (g *group) until(holds func(*agent) bool) error {
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		i := slices.IndexFunc(*g, func(a *agent) bool { return !holds(a) })
		if i < 0 {
			return nil
		}
		if time.Since(began) > 2*time.Minute {
			return fmt.Errorf("not in two minutes at %s, which knows %d", (*g)[i].LocalMember().Name, (*g)[i].living())
		}
	}
}

// agents is the main function of a process that startProcess has started.
func agents(args []string) error {
	size, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	return runGroup(args[0], size, os.Stdin, os.Stdout)
}
