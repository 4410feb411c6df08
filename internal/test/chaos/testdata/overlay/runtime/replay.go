// The script .ci/replay adds this file to the runtime of the test binary, and inserts the calls of its functions.

package runtime

import (
	"internal/abi"
	"unsafe"
)

// isReplay is set in a process that plays one seed. That has one thread and no garbage collection, so nothing here needs a lock, and no
// address is used twice.
var isReplay bool

func initReplay() { isReplay = gogetenv("NEKTON_REPLAY") != "" }

// The simulation has a sequence of its own, because the runtime also draws a number whenever it starts a thread.
var drawsInBubble, drawsOutside uint64

//go:nosplit
func replayRand() uint64 {
	draws := &drawsOutside
	if getg().bubble != nil {
		draws = &drawsInBubble
	}
	*draws++
	return scramble(*draws)
}

// scramble returns the nth number of SplitMix64.
//
//go:nosplit
func scramble(n uint64) uint64 {
	n *= 0x9e3779b97f4a7c15
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}

func isAddress(t *abi.Type) bool {
	return t.Kind() == abi.Pointer || t.Kind() == abi.UnsafePointer || t.Kind() == abi.Chan
}

// hashAddress hashes the pointer at p by its serial number.
func hashAddress(p unsafe.Pointer, seed uintptr) uintptr {
	return uintptr(scramble(uint64(seed + serialOf(*(*uintptr)(p)))))
}

// maxSerials limits the different addresses that one run numbers.
const maxSerials = 1 << 23

var (
	serials    [2 * maxSerials]struct{ address, serial uintptr } // a hash table with linear probing
	lastSerial uintptr
)

// serialOf numbers the addresses in the order of their first use.
func serialOf(address uintptr) uintptr {
	for i := address / 32; ; i++ { // neighbors share a page of the table
		slot := &serials[i%uintptr(len(serials))]
		if slot.serial == 0 {
			if lastSerial == maxSerials {
				throw("replay: too many addresses; raise maxSerials")
			}
			lastSerial++
			slot.address = address
			slot.serial = lastSerial
		}
		if slot.address == address {
			return slot.serial
		}
	}
}
