// Package histories holds the drop-in to memberlist. Its tests play seeded histories of joins, restarts and faults in virtual time, and
// check what every delegate and Members is shown. A law counts only if memberlist keeps it, so the script run builds the same tests with
// each library:
//
//	bench/histories/run                         # a few fixed seeds, as in the gate
//	bench/histories/run -first 1000 -seeds 200
//
// A seed fixes the steps of a history, but not a library's own random choices. Repeat a failing seed with -count.
//
// history_test.go has the steps, and main_test.go the exemptions. delegates_test.go, process_test.go and gossip_test.go have the laws.
// serf_test.go plays fixed histories under real serf.
package histories
