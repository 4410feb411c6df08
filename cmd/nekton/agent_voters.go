package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/node"
)

const (
	maxVotersFile = 1 << 20          // bytes
	changeTimeout = 30 * time.Second // of one call of ChangeVoters; the file is read again afterward
)

// readVoters reads the file of -voters-file, and returns the names sorted.
func readVoters(name string) (voters []string, err error) {
	var text []byte
	info, err := os.Stat(name)
	switch {
	case err != nil:
	case !info.Mode().IsRegular(): // a pipe could block, and cannot be read again
		err = errors.New("is not a regular file")
	case info.Size() > maxVotersFile:
		err = fmt.Errorf("has %d bytes, the limit is %d", info.Size(), maxVotersFile)
	default:
		text, err = os.ReadFile(name)
	}
	if err == nil {
		voters, err = parseVoters(text)
	}
	if err != nil {
		return nil, fmt.Errorf("voters file %s: %w", name, withoutPath(err))
	}
	return voters, nil
}

// parseVoters parses a JSON array of names. The closing bracket proves that the file is complete: with one name per line, a half-written
// file would be a valid, shorter list.
func parseVoters(text []byte) (voters []string, err error) {
	const want = `want a JSON array of names, such as ["a", "b", "c"]`
	text = bytes.TrimPrefix(text, []byte("\ufeff")) // a byte order mark
	if err := json.Unmarshal(text, &voters); err != nil {
		if syntax := new(json.SyntaxError); errors.As(err, &syntax) {
			return nil, fmt.Errorf("%w at byte %d; %s", err, syntax.Offset, want)
		}
		return nil, errors.New(want)
	}
	if len(voters) == 0 {
		return nil, errors.New("no voters; " + want)
	}
	slices.Sort(voters)
	for i, name := range voters[1:] {
		if name == voters[i] {
			return nil, fmt.Errorf("voter %.64q is listed twice", name)
		}
	}
	return voters, node.CheckVoters(voters)
}

// A votersFile applies changes of the file of -voters-file to the cluster.
//
// It reacts to changes of the file, not to a difference between the file and the node's list. Copies of the file change at different
// times, and an agent whose copy is still the old one must not undo the change that another agent has made.
type votersFile struct {
	name    string
	node    *nekton.Node
	log     *slog.Logger
	applied []string // the list in the file, once the node has had it; nil while a change is pending
	problem string   // the error that was logged last, so that retries do not repeat it
}

// follow checks the file about every second until ctx ends. SIGHUP applies it even if it has not changed.
func (f *votersFile) follow(ctx context.Context, hangup <-chan os.Signal) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-hangup:
			f.applied, f.problem = nil, ""
		case <-time.After(time.Second/2 + rand.N(time.Second)): // jitter, so that agents do not start competing changes together
		}
		f.update(ctx)
	}
}

func (f *votersFile) update(ctx context.Context) {
	voters, err := readVoters(f.name)
	if err != nil {
		f.logOnce(slog.LevelError, "cannot read the voters file; keeping the current voters", err)
		return
	}
	if !slices.Equal(voters, f.applied) {
		f.applied = nil
		if err := f.apply(ctx, voters); err != nil {
			if ctx.Err() == nil {
				f.logOnce(slog.LevelWarn, "cannot apply the voters file yet; retrying", err)
			}
			return
		}
		f.applied = voters
		f.log.Warn("voters file applied", "voters", voters)
	}
	f.problem = ""
}

// apply changes the cluster's voters, unless another agent has done so. It adds only live members, so that a misspelled name, or a file
// that arrives before the new nodes, does not reduce the number of failures that the cluster tolerates.
func (f *votersFile) apply(ctx context.Context, voters []string) error {
	current := f.node.VoterList().Names
	if slices.Equal(voters, current) {
		return nil
	}
	absent := slices.DeleteFunc(slices.Clone(voters), func(name string) bool {
		_, alive := f.node.Member(name)
		return alive || slices.Contains(current, name)
	})
	if len(absent) > 0 {
		return fmt.Errorf("the added voters %v are not live members; start them, or correct %s", words(absent), f.name)
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return f.node.ChangeVoters(ctx, voters...)
}

func (f *votersFile) logOnce(level slog.Level, message string, err error) {
	if err.Error() != f.problem {
		f.log.Log(context.Background(), level, message, "error", err)
	}
	f.problem = err.Error()
}
