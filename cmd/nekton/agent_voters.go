package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/node"
)

// changeTimeout limits one call of ChangeVoters. The file is read again afterward.
const changeTimeout = 30 * time.Second

// checkVotersFlag returns a usage error if the list of -voters is not separated by commas.
func checkVotersFlag(cfg *nekton.Config) error {
	if err := node.CheckMistyped(cfg.Voters, cfg.Name); err != nil {
		return usageError{fmt.Errorf("-voters: %w, as in -voters a,b,c", err)}
	}
	return nil
}

// startAgent starts the agent's node. A stored voters file must open in every release and mean the same list, so its mistakes are only
// logged, by [votersFile.warnOfMisspellings].
func startAgent(cfg nekton.Config, hasVotersFile bool) (*nekton.Node, error) {
	n, err := nekton.Start(cfg)
	if !hasVotersFile || !errors.Is(err, node.ErrMistypedVoters) {
		return n, err
	}
	voters := cfg.Voters
	cfg.Voters = nil
	if n, err = nekton.Start(cfg); err == nil {
		n.SetVoters(voters...)
	}
	return n, err
}

// A votersFile applies changes of the file of -voters-file to the cluster.
//
// It reacts to changes of the file, not to a difference between the file and the node's list. Copies of the file change at different
// times, and an agent whose copy is still the old one must not undo the change that another agent has made.
type votersFile struct {
	name     string
	node     *nekton.Node
	log      *slog.Logger
	applied  []string // the list in the file, once the node has had it; nil while a change is pending
	signaled bool     // SIGHUP has asked for the pending change
	problem  string   // the error that was logged last, so that retries do not repeat it
	mistakes []string // the misspellings that have been logged
}

// follow checks the file about every second until ctx ends. SIGHUP applies it even if it has not changed.
func (f *votersFile) follow(ctx context.Context, hangup <-chan os.Signal) {
	for {
		f.warnOfMisspellings()
		select {
		case <-ctx.Done():
			return
		case <-hangup:
			f.applied, f.problem, f.signaled = nil, "", true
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
		previous := f.node.VoterList().Names
		facts := f.describeChange(previous, voters)
		if err := f.apply(ctx, previous, voters); err != nil {
			if ctx.Err() == nil {
				f.logOnce(slog.LevelWarn, "cannot apply the voters file yet; retrying", err, facts...)
			}
			return
		}
		f.log.Info("voters file applied", facts...)
		f.applied, f.signaled = voters, false
	}
	f.problem = ""
}

// describeChange returns the log attributes of the pending change. They have the list that it replaces, so that an operator can undo it.
func (f *votersFile) describeChange(previous, voters []string) []any {
	facts := []any{"voters", words(voters)}
	if !slices.Equal(voters, previous) {
		facts = append(facts, "previous", words(previous))
	}
	if f.signaled {
		facts = append(facts, "signal", "SIGHUP")
	}
	return facts
}

// apply changes the cluster's voters, unless another agent has done so. It adds only live members, so that a misspelled name, or a file
// that arrives before the new nodes, does not reduce the number of failures that the cluster tolerates.
func (f *votersFile) apply(ctx context.Context, current, voters []string) error {
	if slices.Equal(voters, current) {
		return nil
	}
	absent := slices.DeleteFunc(slices.Clone(voters), func(name string) bool {
		_, alive := f.node.Member(name)
		return alive || slices.Contains(current, name)
	})
	if len(absent) > 0 {
		if mistakes := f.misspellings(absent); len(mistakes) > 0 {
			return fmt.Errorf("%s; correct %s", strings.Join(mistakes, "; "), f.name)
		}
		return fmt.Errorf("the added voters %v are not live members; start them, or correct %s", words(absent), f.name)
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	return f.node.ChangeVoters(ctx, voters...)
}

func (f *votersFile) logOnce(level slog.Level, message string, err error, facts ...any) {
	if err.Error() != f.problem {
		f.log.Log(context.Background(), level, message, append([]any{"error", err}, facts...)...)
	}
	f.problem = err.Error()
}

// warnOfMisspellings logs each misspelled voter once, while the node uses the list in the file.
func (f *votersFile) warnOfMisspellings() {
	if !slices.Equal(f.applied, f.node.VoterList().Names) {
		return
	}
	for _, mistake := range f.misspellings(f.applied) {
		if !slices.Contains(f.mistakes, mistake) {
			f.mistakes = append(f.mistakes, mistake)
			f.log.Warn("a name in the voters file matches no member; correct the file, and restart the agents if none has quorum",
				"error", mistake, "file", f.name)
		}
	}
}

// misspellings explains those voters that no member is or was named, and that look like mistakes.
func (f *votersFile) misspellings(voters []string) (mistakes []string) {
	var members []string
	for _, name := range voters {
		if _, alive := f.node.Member(name); alive {
			continue
		}
		if members == nil {
			for _, m := range append(f.node.Gone(), f.node.Members()...) {
				members = append(members, m.Name)
			}
		}
		if cause := misspelling(name, members); cause != "" {
			mistakes = append(mistakes, fmt.Sprintf("voter %q %s", name, cause))
		}
	}
	return mistakes
}

// misspelling says what is probably wrong with a voter's name, or returns "". The name is never corrected: each of these is a valid node
// name, and an agent that read the same file as another list than its peers would lose quorum.
func misspelling(voter string, members []string) string {
	isMember := func(name string) bool { return slices.Contains(members, name) }
	switch parts := strings.Fields(voter); {
	case isMember(voter):
		return ""
	case strings.ContainsRune(voter, utf8.RuneError):
		return "has a character that is not UTF-8; save the file as UTF-8"
	case strings.ContainsFunc(voter, func(r rune) bool { return r >= '\u0300' && r <= '\u036f' }):
		return "has a separate combining accent (Unicode NFD); names are compared byte by byte"
	case strings.ContainsAny(voter, ",;"):
		return `is one name with a comma or semicolon in it; give each name its own quotes, as in ["a", "b"]`
	case voter != strings.TrimSpace(voter):
		return "begins or ends with a space"
	case len(parts) > 1 && !slices.ContainsFunc(parts, func(part string) bool { return !isMember(part) }):
		return `is one name with spaces in it; give each name its own quotes, as in ["a", "b"]`
	}
	for _, member := range members {
		if strings.EqualFold(voter, member) {
			return fmt.Sprintf("differs from the member %q only in case; names are case-sensitive", member)
		}
		if strings.HasPrefix(voter, member+".") || strings.HasPrefix(member, voter+".") {
			return fmt.Sprintf("differs from the member %q only in its domain", member)
		}
	}
	return ""
}
