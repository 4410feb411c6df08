// Package monitor has the log lines and counters that packages nekton and gossip share, so that an operator sees the same of both.
package monitor
