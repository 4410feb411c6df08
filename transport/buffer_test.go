package transport

import (
	"errors"
	"fmt"
	"testing"
)

func TestARefusedSocketBufferIsHalved(t *testing.T) {
	for limit, want := range map[int]int{4 << 20: socketBuffer, 1_864_135: 1 << 20, 100_000: 64 << 10, 1000: 0} {
		t.Run(fmt.Sprint("limit=", limit), func(t *testing.T) {
			granted := 0
			setBuffer(func(size int) error {
				if size > limit {
					return errors.New("no buffer space available")
				}
				granted = size
				return nil
			})
			if granted != want {
				t.Errorf("with a limit of %d bytes, the buffer has %d, want %d", limit, granted, want)
			}
		})
	}
}
