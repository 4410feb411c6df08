// This application runs two serf agents with a sink and labels from armon/go-metrics, as Consul does. It fails unless the metrics of
// both serf and memberlist reach that sink. .ci/installs builds it.
package main

import (
	"fmt"
	"io"
	"log"
	"time"

	"github.com/armon/go-metrics"
	"github.com/hashicorp/serf/serf"
)

func main() {
	sink := metrics.NewInmemSink(time.Hour, 2*time.Hour)
	if _, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, sink); err != nil {
		log.Fatal(err)
	}
	seed := start("a").LocalMember()
	if _, err := start("b").Join([]string{fmt.Sprint(seed.Addr, ":", seed.Port)}, false); err != nil {
		log.Fatal(err)
	}
	deadline := time.Now().Add(20 * time.Second)
	for _, name := range []string{"serf.member.join", "memberlist.msg.alive", "memberlist.udp.sent"} {
		for count(sink, name+";network=lan") == 0 {
			if time.Now().After(deadline) {
				log.Fatalf("%s has not reached the sink", name)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	fmt.Println("the metrics of serf and memberlist reach the sink")
}

func start(name string) *serf.Serf {
	c := serf.DefaultConfig()
	c.NodeName, c.LogOutput, c.MetricLabels = name, io.Discard, []metrics.Label{{Name: "network", Value: "lan"}}
	c.MemberlistConfig.BindAddr, c.MemberlistConfig.BindPort, c.MemberlistConfig.LogOutput = "127.0.0.1", 0, io.Discard
	agent, err := serf.Create(c)
	if err != nil {
		log.Fatal(err)
	}
	return agent
}

func count(sink *metrics.InmemSink, name string) (sum float64) {
	for _, interval := range sink.Data() {
		if c, ok := interval.Counters[name]; ok {
			sum += c.Sum
		}
	}
	return sum
}
