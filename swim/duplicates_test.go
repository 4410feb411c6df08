package swim_test

import (
	"fmt"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A node has gossiped an update for one round, and then receives it from three members. The papers send it λ log n times regardless.
// Nekton's rules count those copies, and stop early.
func TestAnUpdateThatOthersAlreadyHaveIsSentLessOften(t *testing.T) {
	for rules, want := range map[swim.Rules]int{swim.Lifeguard: 8, swim.Nekton: 5} {
		t.Run(fmt.Sprint("rules=", rules), func(t *testing.T) {
			n := newNode(t, 12, withoutRounds, func(cfg *swim.Config) { cfg.Rules = rules })
			leave := n.update("n2", member.Left, "")
			copies := len(n.gossip(leave).Packets)
			n.gossip(leave, leave, leave)
			for range 20 {
				copies += len(n.ackTo("n3").Claims)
			}
			testkit.Expect(t, fmt.Sprint("copies under ", rules), copies, want)
		})
	}
}
