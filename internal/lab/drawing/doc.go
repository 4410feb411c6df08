// Package drawing draws a cluster in a browser: each node's view of the members, messages in flight, and recent events. Its files
// are plain JavaScript modules and a style sheet. A page gives them one value, the cluster, whenever it has changed:
//
//	cluster = {
//	  version: 7,                          changes whenever anything else does
//	  nodes: [{                            in their order on the ring
//	    name:   "n3",
//	    runs:   true,                      false: its process has exited
//	    note:   "frozen",                  a word or two about it; empty: none
//	    holds:  {n1: "suspect", …},        its view: alive, suspect, dead or left; a missing member is unknown to it.
//	                                       null: the view is not available
//	    values: {colour: "1"},             its metadata
//	    reads:  {n1: {colour: "1"}, …},    its copy of the others' metadata
//	  }, …],
//	}
//
// The files, and what else they are given:
//
//	states.js     the states, each with a word, a mark and a colour
//	ring.js       the nodes as buttons on a ring (node.js); it also animates messages in flight (moving.js)
//	timers.js     the suspicion timers around the nodes of the ring
//	beliefs.js    the membership matrix: each node's view (row) of each member (column)
//	names.js      makes names fit where there is little room
//	happened.js   a list of events, the latest first
//	cluster.css   the style of all of them, light and dark
package drawing

import "embed"

// Files has the modules and the style sheet.
//
//go:embed *.js *.css
var Files embed.FS
