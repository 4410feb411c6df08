// Package diagnosis tests nekton doctor against faults with a known cause, on whole nodes in virtual time. It has only tests.
//
// A seed draws a situation: the API, the size of the cluster, and up to two faults or an operation such as a rolling restart. The gate
// plays fixed seeds. To play others, and print how many were diagnosed correctly:
//
//	go test ./internal/test/diagnosis -v -run Situations -from 5001 -seeds 1000
//
// A seed does not fix the random choices of the nodes, so repeat a failing one with -count.
package diagnosis
