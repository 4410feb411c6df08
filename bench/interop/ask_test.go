package interop

import (
	"context"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	nekton "github.com/nekton-go/nekton/memberlist"
)

// The command lists the members of a cluster on memberlist's wire, and becomes none of them.
func TestTheCommandListsMembersOfMemberlist(t *testing.T) {
	command := filepath.Join(t.TempDir(), "nekton")
	if out, err := exec.Command("go", "build", "-C", "../../cmd", "-o", command, "./nekton").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	theirs := memberlist.DefaultLocalConfig()
	theirs.Name, theirs.BindAddr, theirs.BindPort, theirs.LogOutput = "theirs", "127.0.0.1", 0, io.Discard
	a, err := memberlist.Create(theirs)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Shutdown()
	ours := nekton.DefaultLocalConfig()
	ours.Name, ours.BindAddr, ours.BindPort, ours.LogOutput = "ours", "127.0.0.1", 0, io.Discard
	b, err := nekton.Create(ours)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Shutdown()
	if _, err := b.Join([]string{a.LocalNode().Address()}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	for _, at := range []string{a.LocalNode().Address(), b.LocalNode().Address()} {
		out, err := exec.CommandContext(ctx, command, "members", at).CombinedOutput()
		t.Logf("%s", out)
		for _, want := range []string{"theirs", "ours", "2 alive", "memberlist's wire"} {
			if !strings.Contains(string(out), want) || err != nil {
				t.Errorf("%v: %q does not have %q", err, out, want)
			}
		}
		out, err = exec.CommandContext(ctx, command, "why", at, "ours").CombinedOutput()
		if err == nil || !strings.Contains(string(out), "supports only nekton members") {
			t.Errorf("%v: %s", err, out)
		}
	}
	if a.NumMembers() != 2 || b.NumMembers() != 2 {
		t.Errorf("they have %v and %v", a.Members(), b.Members())
	}
}
