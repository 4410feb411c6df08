package shard

import (
	"strings"
	"testing"
	"time"
)

func TestANewMemberDoesNotWarnOfEarlierExclusions(t *testing.T) {
	play(t, setup{members: 6, hasAgents: true, serves: true}, func(w *world) {
		w.Crash("d")
		time.Sleep(20 * time.Second)
		w.expectLog("shard member excluded", "node=e", "member=d")
		w.Start("new")
		time.Sleep(15 * time.Second)
		w.locked(func() {
			for line := range strings.Lines(w.logs.String()) {
				if strings.Contains(line, "node=new") && (strings.Contains(line, "WARN") || strings.Contains(line, "new cluster")) {
					t.Error(line)
				}
			}
		})
	})
}
