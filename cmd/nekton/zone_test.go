package main

import (
	"regexp"
	"testing"
)

func TestMembersShowsTheZonesOfAgents(t *testing.T) {
	a := launch(t, "-name", "a", "-zone", "eu-west-1a")
	b := launch(t, "-name", "b", "-zone", "", "-join", a.line(`a listens on (\S+)`))
	b.line(`.*-zone is empty.*`)
	b.line(`a joined at \S+`)
	_, out, errs := runs(t, "members", b.line(`b listens on (\S+)`))
	if !regexp.MustCompile(`ZONE\na .* eu-west-1a\nb .* ""\n`).MatchString(out) {
		t.Errorf("the output is\n%s%s", out, errs)
	}
}
