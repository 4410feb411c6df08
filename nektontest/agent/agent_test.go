package agent_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/nektontest/agent"
	"github.com/nekton-go/nekton/shard"
)

// A worker runs its share of the keys, and needs three seconds to flush each.
type worker struct {
	*nekton.Node
	stop   context.CancelFunc
	served chan error
}

func (w *worker) Close() error {
	w.stop()
	return errors.Join(<-w.served, w.Node.Close())
}

// A deployment has three agents and two workers, and knows where each key runs.
type deployment struct {
	*nektontest.Cluster[*worker]
	owners sync.Map
}

var keys = []string{"k0", "k1", "k2", "k3", "k4", "k5", "k6", "k7"}

func deploy(t *testing.T) *deployment {
	d := new(deployment)
	d.Cluster = nektontest.NewCluster(t, d.startWorker)
	d.Delay(nektontest.Link{}, time.Millisecond, time.Millisecond)
	d.StartVoters(agent.Start, "a", "b", "c")
	d.Start("old-1")
	d.Start("old-2")
	time.Sleep(20 * time.Second)
	return d
}

func (d *deployment) startWorker(c nekton.Config) (*worker, error) {
	node, err := nekton.Start(c)
	if err != nil {
		return nil, err
	}
	group, err := shard.Join(node, lease.New(node), shard.Config{Name: "test"})
	if err == nil {
		err = group.SetKeys(keys)
	}
	if err != nil {
		return nil, errors.Join(err, node.Close())
	}
	ctx, stop := context.WithCancel(context.Background())
	w := &worker{node, stop, make(chan error, 1)}
	go func() {
		w.served <- group.Serve(ctx, func(ctx context.Context, key string, _ int64) error {
			d.owners.Store(key, c.Name)
			<-ctx.Done()
			time.Sleep(3 * time.Second)
			d.owners.CompareAndDelete(key, c.Name)
			return nil
		})
	}()
	return w, nil
}

// allKeysRun returns an error unless each key runs on a running worker.
func (d *deployment) allKeysRun() error {
	for _, key := range keys {
		if owner, _ := d.owners.Load(key); owner == nil || d.Running()[owner.(string)] == nil {
			return fmt.Errorf("%s runs on %v", key, owner)
		}
	}
	return nil
}

func TestWorkersWithNewNamesReplaceOldOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := deploy(t)
		d.Start("new-1")
		d.Start("new-2")
		first, second := d.Terminate("old-1"), d.Terminate("old-2")
		if err := errors.Join(first(), second()); err != nil {
			t.Error(err)
		}
		d.WaitAgreed()
		time.Sleep(5 * time.Second)
		if err := d.allKeysRun(); err != nil || len(d.Running()) != 2 {
			t.Errorf("%v; running are %v", err, d.Running())
		}
	})
}

func TestAgentsCrashAndRestartLikeOtherHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := deploy(t)
		d.OnCrash = func(w *worker) { t.Errorf("OnCrash is called for an agent, with %v", w) }
		d.Crash("a")
		d.Restart("b")
		d.Start("a")
		d.WaitAgreed()
		time.Sleep(30 * time.Second)
		if err := d.allKeysRun(); err != nil || len(d.Connected()) != 5 {
			t.Errorf("%v; connected are %v", err, d.Connected())
		}
	})
}
