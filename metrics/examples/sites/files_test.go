package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestAMapIsStoredThroughSymbolicLinks(t *testing.T) {
	t.Chdir(t.TempDir())
	check(os.MkdirAll("disk/config", 0o700))
	links := map[string]string{"etc": "disk/config", "disk/config/map": "../map", "map": "etc/map", "loop": "loop"}
	for link, target := range links {
		if err := os.Symlink(target, link); err != nil {
			t.Skip(err)
		}
	}
	for _, text := range []string{exampleMap, withoutWest} { // the target does not exist at first
		check(writeAtomically("map", text))
		if got, err := os.ReadFile("disk/map"); string(got) != text {
			t.Errorf("the target has %q, %v", got, err)
		}
	}
	if writeAtomically("loop", exampleMap) == nil {
		t.Error("a link to itself was replaced")
	}
}

func TestAClusterFileMayHaveAByteOrderMark(t *testing.T) {
	text, err := os.ReadFile("cluster.json")
	check(err)
	file := filepath.Join(t.TempDir(), "cluster.json")
	check(os.WriteFile(file, append([]byte(byteOrderMark), text...), 0o600))
	if cluster, err := readCluster(file); len(cluster) != 5 {
		t.Errorf("got %v, %v", cluster, err)
	}
}

func TestRepeatedNamesAreFound(t *testing.T) {
	for text, want := range map[string]string{
		`{"a":{"Addr":"a"},"b":{"Addr":"a"}}`:              "[]",
		`{"a":{},"b":{},"a":{}}`:                           "[a]",
		`{"a":{"QuorumMember":true,"QuorumMember":false}}`: "[QuorumMember]",
		`{"a":`: "[]",
	} {
		if got := fmt.Sprint(repeatedNames([]byte(text))); got != want {
			t.Errorf("%s repeats %s, want %s", text, got, want)
		}
	}
}
