package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// The rule sets, in the order of all tables.
const (
	swim = iota
	lifeguard
	nekton
	ruleSets
)

func ruleName(rules int) string { return [ruleSets]string{"SWIM", "Lifeguard", "nekton"}[rules] }

// underEachRuleSet calls run for each rule set and each i below count, in parallel on all CPUs.
func underEachRuleSet[T any](count int, run func(rules, i int) (T, error)) (results [ruleSets][]T, err error) {
	for rules := range results {
		results[rules] = make([]T, count)
	}
	_, err = sim.Search(0, uint64(ruleSets*count), func(job uint64) (err error) {
		rules, i := int(job)%ruleSets, int(job)/ruleSets
		results[rules][i], err = run(rules, i)
		if err != nil {
			return fmt.Errorf("run %d under %s: %w", i, ruleName(rules), err)
		}
		return nil
	})
	return results, err
}

// form starts the members n0, n1, … over two seconds, and returns the cluster when it has converged and then run for settle.
func form(rules int, s sim.Settings, seed, members int, settle time.Duration) (*sim.Cluster, error) {
	c := sim.New(s)
	for _, line := range []string{
		fmt.Sprint("seed ", seed),
		"set Rules " + strings.ToLower(ruleName(rules)),
		fmt.Sprintf("start n0..n%d over 2s", members-1),
		"wait 2s",
	} {
		if err := c.Do("%s", line); err != nil {
			return nil, err
		}
	}
	for !c.Agreed() { // the command expect would check a hundred times as often
		if c.Now() > formLimit {
			return nil, fmt.Errorf("%d members have not converged in %v", members, formLimit)
		}
		c.Run(time.Second)
	}
	return c, c.Do("wait %v", settle)
}

const formLimit = 10 * time.Minute

// lastMembers returns the names of the last count members. They get the faults, so that the seed node stays healthy.
func lastMembers(c *sim.Cluster, count int) []string {
	names := c.Names()
	return names[len(names)-count:]
}

// falsePositives counts, as the Lifeguard paper does, the events in which a member declares a member dead that has no injected fault.
type falsePositives struct {
	all       int // FP: at any member
	atHealthy int // FP-: at a member that has no injected fault either
}

// countFalsePositives returns counters that follow the cluster from now on.
func countFalsePositives(c *sim.Cluster, faulty []string) *falsePositives {
	var fp falsePositives
	c.Watch(func(by string, e sim.Event) {
		if e.Kind != sim.Failed || slices.Contains(faulty, e.Name) {
			return
		}
		fp.all++
		if !slices.Contains(faulty, by) {
			fp.atHealthy++
		}
	})
	return &fp
}

// messages returns how many UDP packets and TCP connections the cluster has used so far.
func messages(c *sim.Cluster) int { return c.Traffic.Packets + c.Traffic.Streams }

// column returns one value of each run.
func column[T any](runs []T, value func(T) float64) []float64 {
	values := make([]float64, len(runs))
	for i, r := range runs {
		values[i] = value(r)
	}
	return values
}

func mean(values []float64) float64 {
	sum := 0.0
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

// margin returns the half-width of the 95% confidence interval of the mean of independent values.
func margin(values []float64) float64 {
	m := mean(values)
	variance := mean(column(values, func(v float64) float64 { return (v - m) * (v - m) }))
	return 1.96 * math.Sqrt(variance/float64(len(values)-1))
}

// percentile uses the nearest rank. It returns NaN if there are no values.
func percentile(values []float64, p float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	return slices.Sorted(slices.Values(values))[int(math.Ceil(p*float64(len(values))/100))-1]
}
