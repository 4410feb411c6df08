package main

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/lease"
)

// unitSetting returns the words of a setting of the systemd unit.
func unitSetting(t *testing.T, name string) (words []string) {
	for line := range strings.SplitSeq(string(deployed(t, "nekton.service")), "\n") {
		if value, ok := strings.CutPrefix(line, name+"="); ok {
			words = append(words, strings.Fields(value)...)
		}
	}
	return words
}

func TestTheUnitRestartsEveryCrash(t *testing.T) {
	if got := unitSetting(t, "Restart"); !slices.Equal(got, []string{"on-failure"}) {
		t.Errorf("Restart is %q", got)
	}
	exempt := slices.Concat(unitSetting(t, "RestartPreventExitStatus"), unitSetting(t, "SuccessExitStatus"))
	if !slices.Equal(exempt, []string{strconv.Itoa(exitUnheard)}) {
		t.Errorf("the statuses %q cause no restart, want only that of an unacknowledged leave", exempt)
	}
}

func TestTheUnitLetsTheAgentCheckItsKeyFile(t *testing.T) {
	command := unitSetting(t, "ExecStart")
	keys := command[slices.Index(command, "-keys")+1]
	if !slices.Contains(unitSetting(t, "ReadWritePaths"), path.Dir(keys)) {
		t.Errorf("%s is on a read-only mount, where the agent accepts any mode", keys)
	}
}

func TestTheUnitWaitsOutTheQuietPeriod(t *testing.T) {
	command := strings.Join(unitSetting(t, "ExecStartPost"), " ")
	pause, err := time.ParseDuration(strings.TrimPrefix(command, "/bin/sleep ") + "s")
	if err != nil || pause <= lease.MaxTerm {
		t.Errorf("ExecStartPost is %q, want a pause of more than %v", command, lease.MaxTerm)
	}
}

func TestTheUnitStartsAfterTimeSynchronization(t *testing.T) {
	if got := unitSetting(t, "After"); !slices.Contains(got, "time-sync.target") {
		t.Errorf("After is %q", got)
	}
}
