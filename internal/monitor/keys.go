package monitor

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"

	"github.com/nekton-go/nekton/internal/seal"
)

// A KeyLog logs key lists that are valid but unsafe. The zero value is ready for use, and it is safe for concurrent use.
type KeyLog struct {
	latest atomic.Value // a hash of the latest list
}

// Check logs the weaknesses of a key list, unless it equals the previous one.
func (l *KeyLog) Check(logger *slog.Logger, keys [][]byte) {
	hash := sha256.Sum256(fmt.Appendf(nil, "%q", keys))
	previous := l.latest.Swap(hash)
	if previous == hash {
		return
	}
	if len(keys) == 0 {
		logger.Warn("nekton: encryption is disabled: the key list is empty or contains only none")
	}
	for i, key := range keys {
		position := slog.Int("key", i+1)
		switch {
		case len(key) == 0 && i == 0:
			logger.Warn("nekton: sending and accepting unencrypted traffic: the first key is empty or none", position)
		case len(key) == 0:
			logger.Warn("nekton: accepting unencrypted traffic from any host: a key is empty or none", position)
		case seal.IsUnfilled(key):
			logger.Warn("nekton: weak key: all bytes are equal, as in an uninitialized buffer", position)
		case !strings.ContainsFunc(string(key), seal.IsNotBase64):
			logger.Warn("nekton: weak key: text instead of random bytes; decode base64 with nekton.ParseKeys", position)
		case len(key) == 24 && strings.Trim(base64.StdEncoding.EncodeToString(key), seal.HexDigits) == "":
			logger.Warn("nekton: ambiguous key: 32 hex digits were decoded as base64; other tools may decode them as hex", position)
		}
	}
}
