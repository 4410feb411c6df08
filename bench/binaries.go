package main

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/nekton-go/nekton/bench/either"
)

// buildIdlePrograms builds the programs in the directory idle, and returns the directory that has them.
func (b *bench) buildIdlePrograms(flags ...string) string {
	dir := b.TempDir()
	build := exec.Command("go", append(append([]string{"build", "-o", dir}, flags...), "github.com/nekton-go/nekton/bench/idle/...")...)
	build.Stderr = os.Stderr
	b.check(build.Run())
	return dir
}

func (b *bench) binaryRows() {
	dir := b.buildIdlePrograms("-ldflags=-s -w")
	size := func(program string) float64 {
		info, err := os.Stat(filepath.Join(dir, program))
		b.check(err)
		return float64(info.Size())
	}
	b.figure("Added to a stripped binary", bytes, func(i int) float64 { return size(either.Libraries[i]) - size("neither") })
	b.figure("Other modules linked", plain, func(i int) float64 {
		info, err := buildinfo.ReadFile(filepath.Join(dir, either.Libraries[i]))
		b.check(err)
		return float64(len(info.Deps) - 1) // one is the library itself
	})
}
