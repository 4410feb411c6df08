package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file counts the votes in the answers.

// CountVoters divides the voters into those that count for this node and those that do not. Not every node sends MissingVoters, so
// the member list is consulted as well. The voters of inactive domains are in neither list.
func (a *Answer) CountVoters() (present, missing []string) {
	for _, name := range a.activeVoters() {
		if a.misses(name) {
			missing = append(missing, name)
		} else {
			present = append(present, name)
		}
	}
	return present, missing
}

func (a *Answer) activeVoters() []string {
	return slices.DeleteFunc(slices.Clone(a.Voters), func(name string) bool { return !a.DomainOf(name).Active })
}

func (a *Answer) misses(voter string) bool {
	m, listed := a.Sees(voter)
	_, reported := slices.BinarySearch(a.MissingVoters, voter)
	return reported || listed && !m.isLive() || !listed && !a.Summary
}

func (a *Answer) isVoter(name string) bool {
	_, is := slices.BinarySearch(a.Voters, name)
	return is
}

func (a *Answer) isActiveVoter(name string) bool { return a.isVoter(name) && a.DomainOf(name).Active }

func (a *Answer) hasVoteOf(name string) bool { return a.isActiveVoter(name) && !a.misses(name) }

// tally returns "3 of 5 voters".
func tally(present, missing []string) string {
	counted := slices.Concat(present, missing)
	return fmt.Sprintf("%d of %d %s", len(present), len(counted), verb(counted, "voter", "voters"))
}

// Quorum returns a line that names the voters that form the quorum: "Quorum: a,b,c (3 of 5 voters)", or "Quorum: none" if no node that
// answered has quorum. It is empty if none of them has voters. If further voters have quorum with other votes, the line has those
// quorums too. In package gossip, it ends with the nodes that have quorum but no vote.
func (c *Cluster) Quorum() string { return quorumLine(c.group(c.sides(gatherSlowness(nil, c)))) }

func quorumLine(groups []*group) string {
	if len(groups) == 0 {
		return ""
	}
	var quorums, nonVoters []string
	for _, g := range groups {
		if !g.quorum {
			continue
		}
		var named []string
		for _, a := range g.answers {
			if a == g.first || a.isVoter(a.Name) && !slices.Contains(named, a.Name) {
				present, missing := a.CountVoters()
				named = append(named, present...)
				quorums = append(quorums, fmt.Sprintf("%s (%s)", commaList(present), tally(present, missing)))
			}
			if a.isGossip() && !a.isVoter(a.Name) {
				nonVoters = addSorted(nonVoters, a.Name)
			}
		}
	}

	line := "Quorum: " + cmp.Or(strings.Join(quorums, " and "), "none")
	if len(nonVoters) > 0 {
		line += "; without a vote: " + commaList(nonVoters)
	}
	return line
}
