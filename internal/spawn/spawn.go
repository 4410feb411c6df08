// Package spawn stands in for sync.WaitGroup.Go, for as long as the library builds with Go 1.23.
package spawn

import "sync"

// Go runs f in a goroutine that the group waits for.
func Go(group *sync.WaitGroup, f func()) {
	group.Add(1)
	go func() {
		defer group.Done()
		f()
	}()
}
