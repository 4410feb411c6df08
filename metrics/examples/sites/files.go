package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/types"
)

func readKeys(file string) ([][]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return nekton.ParseKeys(text)
}

func readCluster(file string) (cluster map[types.NodeId]types.NodeUpdate, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // a misspelled QuorumMember would lower the votes needed
	if err := decoder.Decode(&cluster); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	for id, n := range cluster {
		if n.Addr == "" || n.ClusterDomain == "" {
			return nil, fmt.Errorf("%s: node %q needs an Addr and a ClusterDomain", file, id)
		}
	}
	return cluster, nil
}

// writeAtomically replaces a file with one line. A crash or power failure leaves either the old content or the new.
func writeAtomically(file, line string) error {
	next, err := os.Create(file + ".new")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(next, line)
	if err := errors.Join(err, next.Sync(), next.Close()); err != nil {
		return err
	}
	if err := os.Rename(next.Name(), file); err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		return nil // it cannot sync a directory
	}
	dir, err := os.Open(filepath.Dir(file))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
