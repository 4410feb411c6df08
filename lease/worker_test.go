package lease

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton"
)

// A job is what only one node may do at a time. It notes who does it.
type job struct {
	mu      sync.Mutex // guards what follows
	ctx     context.Context
	holder  string
	number  int64
	holders int
	broken  error // there were two holders, or a number that did not grow
}

// begin is called by each holder.
func (j *job) begin(ctx context.Context, name string, number int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.isRunningLocked() && j.broken == nil {
		j.broken = fmt.Errorf("%s begins while %s holds the lease", name, j.holder)
	}
	if number <= j.number && j.broken == nil {
		j.broken = fmt.Errorf("%s gets the number %d after %s had %d", name, number, j.holder, j.number)
	}
	j.ctx, j.holder, j.number = ctx, name, number
	j.holders++
}

// isRunningLocked looks at Done, because a call of Err would itself end a lease that has expired unnoticed.
func (j *job) isRunningLocked() bool {
	if j.ctx == nil {
		return false
	}
	select {
	case <-j.ctx.Done():
		return false
	default:
		return true
	}
}

// now returns the name of the holder, or "".
func (j *job) now() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.isRunningLocked() {
		return ""
	}
	return j.holder
}

func (j *job) last() (number int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.number
}

func (j *job) law() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.broken
}

// A worker is a program that does the job whenever it may.
type worker struct {
	*nekton.Node
	stop context.CancelFunc
	done chan struct{}
}

func (w *worker) Close() error {
	w.stop()
	<-w.done
	return w.Node.Close()
}

// A machine is what differs between the hosts of a test.
type machine struct {
	clock clock
	terms []time.Duration // those of a start, of the next one, and so on
}

// A clock is wrong in one way or another.
type clock struct {
	speed float64       // zero: 1
	ahead *atomic.Int64 // of the wall clock; nil: 0. Nanoseconds
}

func (c clock) read() func() moment {
	system := systemClock()
	first := system()
	return func() moment {
		now := system()
		if c.speed > 0 {
			gone := time.Duration(c.speed * float64(now.steady))
			now = moment{gone, first.wall + gone}
		}
		if c.ahead != nil {
			now.wall += time.Duration(c.ahead.Load())
		}
		return now
	}
}

func aheadBy(d time.Duration) *atomic.Int64 {
	ahead := new(atomic.Int64)
	ahead.Store(int64(d))
	return ahead
}

// working returns a program that does a job. Machines that are not named have right clocks, and a term of five seconds.
func working(j *job, machines map[string]machine) func(nekton.Config) (*worker, error) {
	starts := map[string]int{}
	return func(c nekton.Config) (*worker, error) {
		node, err := nekton.Start(c)
		if err != nil {
			return nil, err
		}
		m, term := machines[c.Name], 5*time.Second
		if len(m.terms) > 0 {
			term = m.terms[starts[c.Name]%len(m.terms)]
			starts[c.Name]++
		}
		ctx, stop := context.WithCancel(context.Background())
		w := &worker{node, stop, make(chan struct{})}
		leases := newLeases(node, m.clock.read())
		go func() {
			defer close(w.done)
			for err := ErrLost; errors.Is(err, ErrLost); {
				err = leases.Hold(ctx, "job", term, func(ctx context.Context, number int64) error {
					j.begin(ctx, c.Name, number)
					<-ctx.Done()
					return nil
				})
			}
		}()
		return w, nil
	}
}
