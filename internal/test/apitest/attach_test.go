package apitest

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/nektontest"
)

func TestRemovingAHandlerAnswersQueuedRequestsAndWaitsForTheRunningOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b")
		c.WaitAgreed()
		finish, results, removed := make(chan struct{}), make(chan error, 3), make(chan struct{}, 1)
		block := func(nekton.Message) ([]byte, error) { <-finish; return nil, nil }
		remove := attach.Handle(c.Running()["a"].AttachPoint(), "t", nekton.Handler{Func: block})
		for range 3 {
			go func() { _, err := c.Running()["b"].Ask(t.Context(), "a", "t", nil); results <- err }()
		}
		time.Sleep(time.Second)
		go func() { remove(); removed <- struct{}{} }()
		for range 2 {
			if err := <-results; !errors.Is(err, nekton.ErrNoHandler) {
				t.Errorf("a queued request gets %v", err)
			}
		}
		if synctest.Wait(); len(removed) > 0 {
			t.Error("remove does not wait for the running call")
		}
		close(finish)
		if err := <-results; err != nil {
			t.Errorf("the running request gets %v", err)
		}
		<-removed
	})
}
