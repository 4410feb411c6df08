package report

import "github.com/nekton-go/nekton/internal/logs"

// This file diagnoses a node that listens on a loopback address, although its peers do not.

const fixLoopback = "set Config.Listen to an address that peers can reach, or to a port alone; if it is a hostname, check the hosts file"

// listensOnLoopback is the diagnosis of a node that reports the mistake itself.
func listensOnLoopback() diagnosis {
	return diagnosis{kind: notJoined, detail: "Config.Listen is a loopback address, which seeds on other hosts cannot reach", do: fixLoopback}
}

// advertisesLoopback is the diagnosis from a seed, which cannot tell which setting the address comes from.
func advertisesLoopback(kind string, u Unmet) diagnosis {
	return diagnosis{kind: kind, after: " cannot join", detail: "The advertised address " + logs.Word(u.Addr.String()) + " is on loopback",
		do: fixLoopback + ". If Config.Advertise is set, correct it too"}
}

// reportsLoopback reports whether a member has named the mistake itself, which explains why its peers do not reach it.
func (s *survey) reportsLoopback(name string) bool {
	r := s.replies[name]
	return r != nil && r.Loopback
}
