package gossip_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

const lostQuorum = "from=NODE_STATUS_UP to=NODE_STATUS_SUSPECT_NOT_IN_QUORUM"

// startTwoVoters returns the log of e1, which loses quorum whenever e2 stops.
func (s *sites) startTwoVoters() *testkit.Log {
	s.name("e1", "e2")
	s.launch("e2")
	own, shared := new(testkit.Log), s.config.Logger
	s.config.Logger = slog.New(slog.NewTextHandler(own, nil))
	s.start("e1")
	s.config.Logger = shared
	return own
}

func TestEachBriefLossOfQuorumIsLogged(t *testing.T) {
	playSites(t, func(s *sites) {
		log := s.startTwoVoters()
		const restarts = 6
		for range restarts {
			s.must(s.nodes["e2"].Stop(time.Second))
			time.Sleep(100 * time.Millisecond)
			s.launch("e2")
			time.Sleep(3 * time.Second)
		}
		s.must(s.nodes["e1"].Stop(time.Second)) // A node that shuts down has lost nothing.
		delete(s.nodes, "e1")
		if log.Count(lostQuorum) != restarts || log.Count("node status changed") != 1+2*restarts {
			s.Errorf("after %d restarts of the other voter:\n%s", restarts, log)
		}
	})
}

func TestAProgramThatStopsOnLosingQuorumHasLoggedTheLoss(t *testing.T) {
	playSites(t, func(s *sites) {
		log := s.startTwoVoters()
		s.Split([]string{"e1"})
		for e := range s.nodes["e1"].Events(s.Context()) {
			if e.Name == "e1" && e.Status != types.NODE_STATUS_UP {
				break
			}
		}
		s.crash("e1")
		s.expect(log.String(), lostQuorum)
	})
}
