package main

import (
	"log"
	"os"
	"time"

	"github.com/nekton-go/nekton"
)

// readKeys reads a file of encryption keys, as nekton keygen writes it.
func readKeys(file string) ([][]byte, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return nekton.ParseKeys(text)
}

// followKeys applies the file every second until the process exits, so that a key rotation needs no restart.
func followKeys(node *nekton.Node, file string) {
	for range time.Tick(time.Second) {
		keys, err := readKeys(file)
		if err == nil {
			err = node.SetKeys(keys...)
		}
		if err != nil {
			log.Printf("keeping the current encryption keys: %v", err)
		}
	}
}
