package chaos

import (
	"fmt"
	"slices"
	"strings"
)

// A feature is a part of the workload or a kind of fault. Each seed switches some of them off.
type feature string

const (
	staggeredStart   feature = "staggered-start"
	seedless         feature = "seedless-first-node"
	values           feature = "values"
	steadyValues     feature = "steady-values"
	steadyEdits      feature = "steady-edits"
	broadcasts       feature = "broadcasts"
	steadyBroadcasts feature = "steady-broadcasts"
	newcomers        feature = "restarts-during-broadcasts"
	bursts           feature = "broadcast-bursts"
	requests         feature = "requests"
	polling          feature = "polling"
	overloads        feature = "overloads"
	holds            feature = "single-holds"
	campaigns        feature = "campaigns"
	voterChanges     feature = "voter-changes"
	keyRotation      feature = "key-rotation"
	healthChecks     feature = "health-checks"
	forgets          feature = "forgets"
	doctor           feature = "doctor"
	stalls           feature = "stalls"
	shortDeadlines   feature = "short-deadlines"
	latency          feature = "latency"

	crashes       feature = "crashes"
	shutdowns     feature = "shutdowns"
	hostFailures  feature = "host-failures"
	crashLoops    feature = "crash-loops"
	massLeaves    feature = "mass-leaves"
	holderOutages feature = "holder-outages"
	staleConfigs  feature = "stale-configs"
	strays        feature = "stray-voters"
	reusedAddress feature = "reused-address"
	secondAddress feature = "second-address"

	partitions        feature = "partitions"
	packetLoss        feature = "packet-loss"
	duplicates        feature = "duplicate-packets"
	pauses            feature = "pauses"
	brokenConnections feature = "broken-connections"
	brokenLinks       feature = "broken-links"
	oneWayCuts        feature = "one-way-cuts"
	blockedUDP        feature = "blocked-udp"
	blockedTCP        feature = "blocked-tcp"
	lossyHosts        feature = "lossy-hosts"
	firewallFlushes   feature = "firewall-flushes"
	mtuHoles          feature = "mtu-holes"
	badMembers        feature = "badly-connected-members"
)

func workloads() featureList {
	return featureList{
		staggeredStart, seedless, values, broadcasts, steadyBroadcasts, newcomers, bursts, requests, polling, holds, campaigns,
		voterChanges, keyRotation, healthChecks, doctor, stalls, shortDeadlines, overloads, steadyValues, forgets, steadyEdits,
	}
}

func hostFaults() featureList {
	return featureList{
		crashes, shutdowns, hostFailures, crashLoops, massLeaves, holderOutages, staleConfigs, strays, reusedAddress, secondAddress,
	}
}

func networkFaults() featureList {
	return append(grayFaults(), partitions, packetLoss, duplicates, pauses, brokenConnections)
}

// grayFaults leave a member partly reachable.
func grayFaults() featureList {
	return featureList{brokenLinks, oneWayCuts, blockedUDP, blockedTCP, lossyHosts, firewallFlushes, mtuHoles, badMembers}
}

// A featureList is also the value of a flag, with commas between the names.
type featureList []feature

func (l featureList) String() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint([]feature(l)), "[]"), " ", ",")
}

func (l *featureList) Set(text string) error {
	all := slices.Concat(workloads(), hostFaults(), networkFaults(), zoneFeatures(), togetherFeatures())
	all = append(all, latency, sharding, together, calmEpisodes, quickSeedRestarts)
	for name := range strings.SplitSeq(text, ",") {
		if !slices.Contains(all, feature(name)) {
			return fmt.Errorf("%q is none of %v", name, all)
		}
		*l = append(*l, feature(name))
	}
	return nil
}
