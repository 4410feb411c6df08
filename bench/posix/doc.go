// Package posix has the calls of the benchmarks that only Unix offers. Elsewhere the module compiles, but cannot pause a process or
// measure CPU time.
package posix
