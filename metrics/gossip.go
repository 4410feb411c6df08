package metrics

import (
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// NewGossip returns a collector for a node of package gossip. It has the metrics of [New], and those of statuses and cluster domains. It
// also works before Start and after Stop.
func NewGossip(node *gossip.Node) prometheus.Collector {
	return newCollector(labelValue(string(node.NodeId())), append(allMetrics(), gossipMetrics()...), node.Stats)
}

func gossipMetrics() []metric {
	return []metric{
		{"gossip_status", "status", "1 for this node's own status, and 0 for the others.", func(s *stats) value {
			own := map[types.NodeStatus]int{s.Status: 1}
			return byStatus(own, types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM, types.NODE_STATUS_NOT_IN_QUORUM)
		}},
		{"gossip_peers", "status", "The other known nodes, by status.",
			func(s *stats) value { return byStatus(s.Peers, types.NODE_STATUS_SUSPECT_DOWN) }},
		{"gossip_deactivated", "", "1 if this node's own cluster domain is inactive, otherwise 0.",
			func(s *stats) value { return single(oneIf(s.Deactivated)) }},
		{"gossip_domain_active", "domain", "1 if the domain is active in this node's map, otherwise 0.",
			byDomain(func(d report.Domain) uint64 { return oneIf(d.Active) })},
		{"gossip_domain_voters", "domain", "Quorum members of the domain.",
			byDomain(func(d report.Domain) uint64 { return uint64(d.Voters) })},
		{"gossip_domain_voters_alive", "domain", "Live quorum members of the domain, whether or not it is active.",
			byDomain(func(d report.Domain) uint64 { return uint64(d.VotersAlive) })},
		{"gossip_domain_nodes_alive", "domain", "Known nodes of the domain that are live members. A domain without known nodes is omitted.",
			aliveByDomain},
		{"gossip_peer_failed", "peer", "1 for a known node of an active domain that has failed. Only the first 32 by name, and none with NOOP.",
			failedPeers},
		{"gossip_inactive_peers_failed", "", "Known nodes of inactive domains that have failed.",
			func(s *stats) value { return single(len(failedWhere(s, false))) }},
		{"gossip_quorum_rule", "provider voters", "1, with the quorum provider and a fingerprint of the quorum members.", quorumRule},
	}
}

func aliveByDomain(s *stats) value {
	all := samples{}
	for _, d := range s.Domains {
		for _, name := range d.Nodes {
			_, isAbsent := s.Absent[types.NodeId(name)]
			all[[2]string{labelValue(d.Name)}] += oneIf(!isAbsent)
		}
	}
	return all
}

// failedWhere returns the known peers that have failed in the active domains, or in the inactive ones, sorted.
func failedWhere(s *stats, isActive bool) (names []string) {
	known := report.Answer{Domains: s.Domains}
	for id, hasFailed := range s.Absent {
		if hasFailed && known.DomainOf(string(id)).Active == isActive {
			names = append(names, string(id))
		}
	}
	slices.Sort(names)
	return names
}

// maxPeerSeries bounds the series of nekton_gossip_peer_failed in one scrape.
const maxPeerSeries = 32

func failedPeers(s *stats) value {
	all := samples{}
	if s.Provider == types.QUORUM_PROVIDER_NOOP.String() {
		return all
	}
	names := failedWhere(s, true)
	for _, name := range names[:min(len(names), maxPeerSeries)] {
		all[[2]string{labelValue(name)}] = 1
	}
	return all
}

func quorumRule(s *stats) value {
	if s.Provider == "" {
		return samples{}
	}
	return samples{{strings.ToLower(strings.TrimPrefix(s.Provider, "QUORUM_PROVIDER_")), s.VotersFingerprint}: 1}
}

// byStatus has a sample for UP, for DOWN and for the usual statuses, even if their count is zero.
func byStatus(counts map[types.NodeStatus]int, usual ...types.NodeStatus) samples {
	all := samples{}
	usual = append(usual, types.NODE_STATUS_UP, types.NODE_STATUS_DOWN)
	for _, status := range slices.AppendSeq(usual, maps.Keys(counts)) {
		label := strings.ToLower(strings.TrimPrefix(status.String(), "NODE_STATUS_"))
		all[[2]string{label}] = uint64(counts[status])
	}
	return all
}

func byDomain(figure func(report.Domain) uint64) func(*stats) value {
	return func(s *stats) value {
		all := samples{}
		for _, d := range s.Domains {
			all[[2]string{labelValue(d.Name)}] = figure(d)
		}
		return all
	}
}
