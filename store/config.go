package store

import (
	"errors"
	"fmt"
	"math"

	"github.com/nekton-go/nekton/types"
)

// Defaults for [Config], and fixed limits. All are in bytes.
const (
	// DefaultMaxKey is the default limit on the length of a key.
	DefaultMaxKey = 256
	// DefaultMaxValue is the default limit on the size of an encoded value. A 1 MiB string fits after encoding.
	DefaultMaxValue = 2 << 20
	// DefaultMaxRecord is the default limit on the size of one node's map.
	DefaultMaxRecord = 4 << 20
	// DefaultMaxBytes is the default limit on the total size of all maps.
	DefaultMaxBytes = 256 << 20

	// MaxIDLen is the maximum length of a node ID.
	MaxIDLen = 255

	// entryOverhead is the memory that the limits count for an entry, in addition to its key and value. An ordinary entry takes less.
	entryOverhead = 128
)

// Config holds the settings of a [Store], which [New] reads once. Members of a cluster should use similar limits,
// because a value that a replica rejects never arrives there. Replicas accept keys and values of up to four times their
// own MaxKey and MaxValue.
type Config struct {
	// Self is the ID of the local node, 1 to [MaxIDLen] bytes. It is required.
	Self types.NodeId
	// MaxKey limits the length of a key, in bytes. Zero means [DefaultMaxKey].
	MaxKey int
	// MaxValue limits the size of a value, in bytes. Zero means [DefaultMaxValue].
	MaxValue int
	// MaxRecord limits the size of one node's map, in bytes, including 128 bytes of overhead per key. Zero means
	// [DefaultMaxRecord].
	MaxRecord int
	// MaxBytes limits the total size of all maps, counted the same way. Zero means [DefaultMaxBytes].
	MaxBytes int
	// Known, if not nil, reports whether the application has configured a node. Entries of other nodes are accepted
	// only while the store is at most half full. Known must not call the store.
	Known func(types.NodeId) bool
}

// noLimit caps every limit, so that multiples of a limit do not overflow an int.
const noLimit = math.MaxInt / (replicaTakes + 1)

// withDefaults fills in defaults, and reports all invalid fields at once.
func (cfg Config) withDefaults() (Config, error) {
	var errs []error
	if n := len(cfg.Self); n == 0 || n > MaxIDLen {
		errs = append(errs, fmt.Errorf("node ID (Self) is %d bytes long, want 1 to %d", n, MaxIDLen))
	}
	for _, limit := range []struct {
		name  string
		value *int
		zero  int
	}{
		{"MaxKey", &cfg.MaxKey, DefaultMaxKey},
		{"MaxValue", &cfg.MaxValue, DefaultMaxValue},
		{"MaxRecord", &cfg.MaxRecord, DefaultMaxRecord},
		{"MaxBytes", &cfg.MaxBytes, DefaultMaxBytes},
	} {
		switch {
		case *limit.value == 0:
			*limit.value = limit.zero
		case *limit.value < 0:
			errs = append(errs, fmt.Errorf("%s is %d, want 0 or more", limit.name, *limit.value))
		}
		*limit.value = min(*limit.value, noLimit)
	}
	if err := errors.Join(errs...); err != nil {
		return cfg, fmt.Errorf("store: config: %w", err)
	}
	return cfg, nil
}
