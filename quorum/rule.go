package quorum

import "github.com/nekton-go/nekton/types"

// A rule defines when a node has quorum.
type rule struct {
	domains bool                  // only nodes in active failure domains count, and the rules of exclusive.go apply
	needed  func(members int) int // how many quorum members must be alive
}

// ruleOf returns the rule of a provider. An unknown value selects FAILURE_DOMAINS, as in libopenstorage/gossip, and
// known is false. To add a rule, add a case here and a constant to package types.
func ruleOf(p types.QuorumProvider) (r rule, known bool) {
	majority := func(members int) int { return members/2 + 1 }
	switch p {
	case types.QUORUM_PROVIDER_DEFAULT:
		return rule{needed: majority}, true
	case types.QUORUM_PROVIDER_FAILURE_DOMAINS, types.QUORUM_PROVIDER_EXCLUSIVE_DOMAINS:
		return rule{domains: true, needed: majority}, true
	case types.QUORUM_PROVIDER_NOOP:
		return rule{needed: func(int) int { return 0 }}, true
	}
	return rule{domains: true, needed: majority}, false
}

// IsRule reports whether p is a known quorum provider.
func IsRule(p types.QuorumProvider) bool {
	_, known := ruleOf(p)
	return known
}

// rule returns the machine's quorum rule.
func (m *Machine) rule() rule {
	r, _ := ruleOf(m.cfg.Provider)
	return r
}
