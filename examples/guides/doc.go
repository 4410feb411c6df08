// Package guides holds the code that the guides in docs/ show or link to, so that it is compiled and tested. Each file is named after
// its page. A test checks that every Go block of those pages occurs somewhere in examples/.
package guides
