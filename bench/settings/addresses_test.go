//go:build linux

package settings

import (
	"fmt"
	"strings"
)

// addresses has the spellings of addresses to bind, advertise and join.
func (t table) addresses() {
	for _, s := range []string{"", "0.0.0.0", "::", "[::]", "127.0.0.1", "127.0.0.#", "::1", "[::1]", "fd01::#", "[fd01::#]", "fe80::#%v0",
		"::ffff:10.1.0.#", "::ffff:0.0.0.0", "10.1.0.#:700#", "0.0.0.0:700#", ":700#", "<nil>", "localhost", "localhost:700#", "*", "0",
		" 10.1.0.#", "10.1.0.#\n", "10.1.0.#/24"} {
		t.add("bind", fmt.Sprintf("%q", s), row{sockets: true, config: with{"BindAddr": s}.set})
	}
	for _, s := range []string{"", "[::]", "<nil>", ":700#", "10.1.0.#:700#", "localhost"} {
		t.add("bind", fmt.Sprintf("%q with AdvertiseAddr", s), row{sockets: true, config: func(n *node) {
			with{"BindAddr": s, "AdvertiseAddr": "10.1.0.#", "AdvertisePort": n.port()}.set(n)
		}})
	}
	for _, s := range []string{"0.0.0.0", "::", "127.0.0.1", "::1", "fd01::#", "[fd01::#]", "fe80::#%v0", "::ffff:10.1.0.#", "10.1.0.#:700#"} {
		t.add("advertise", s, row{sockets: true, config: func(n *node) {
			with{"BindAddr": "0.0.0.0", "AdvertiseAddr": s, "AdvertisePort": n.port()}.set(n)
		}})
	}
	for _, w := range []with{
		{"BindPort": 0}, {"BindPort": 0, "AdvertiseAddr": "10.1.0.#"}, {"BindPort": -1}, {"BindPort": 65536}, {"AdvertisePort": -1},
		{"AdvertiseAddr": "10.1.0.#"}, {"AdvertiseAddr": "10.1.0.#", "AdvertisePort": 0},
	} {
		t.add("port", w, row{sockets: true, config: w.on(3)})
	}
	for _, number := range []int{1, 3} {
		for _, s := range []string{"127.0.0.1", "localhost", ""} {
			t.add("unlike", fmt.Sprintf("node %d binds %q, the others 0.0.0.0", number, s), row{sockets: true, config: func(n *node) {
				with{"BindAddr": "0.0.0.0"}.set(n)
				with{"BindAddr": s}.on(number)(n)
			}, seeds: []string{"127.0.0.1:7001"}})
		}
		t.add("unlike", fmt.Sprintf("node %d binds 127.0.0.1, the others nothing", number), row{sockets: true, config: func(n *node) {
			with{"BindAddr": ""}.set(n)
			with{"BindAddr": "127.0.0.1"}.on(number)(n)
		}, seeds: []string{"127.0.0.1:7001"}})
	}
	for _, s := range []string{"127.0.0.1:7001", "localhost:7001", "0.0.0.0:7001", "[::]:7001", ":7001", "[::1]:7001", "10.1.0.2:7001",
		"[fd01::1]:7001", "[fe80::1%v0]:7001"} {
		t.add("join", s, row{sockets: true, config: with{"BindAddr": "0.0.0.0"}.set, seeds: []string{s}})
	}
	for _, s := range []string{"10.1.0.1", "[10.1.0.1]", "10.1.0.1:", "10.1.0.1:07946", "::ffff:10.1.0.1", "[::ffff:10.1.0.1]:7946",
		"n1/10.1.0.1", "n1/10.1.0.1:7946", "other/10.1.0.1", "n#/10.1.0.1", "/10.1.0.1", "10.1.0.1,10.1.0.1", "10.1.0.#,10.1.0.1", "10.1.0.#",
		"10.1.0.1,10.1.0.2,10.1.0.3", "10.1.0.9,10.1.0.1"} {
		t.add("join", s, row{config: with{"BindPort": 7946}.set, seeds: strings.Split(s, ",")})
	}
	for _, seeds := range [][]string{{}, {""}, {"", "10.1.0.1:7001"}, {" 10.1.0.1:7001"}, {"10.1.0.1:7001 "}, {"10.1.0.1:7001", " 10.1.0.2"}} {
		t.add("join", fmt.Sprintf("%q", seeds), row{sockets: true, seeds: seeds})
	}
	t.add("join", "itself at 0.0.0.0", row{sockets: true, config: with{"BindAddr": "0.0.0.0"}.set, seeds: []string{"0.0.0.0:700#"}})
	t.add("join", "fd01::1", row{config: with{"BindAddr": "fd01::#", "BindPort": 7946}.set, seeds: []string{"fd01::1"}})
	t.add("join", "RequireNodeNames", row{config: with{"RequireNodeNames": true}.set, seeds: []string{"n1/10.1.0.1:7001"}})
	t.add("bind", "NetTransport on two addresses", row{sockets: true, config: func(n *node) {
		both, err := n.netTransport(n.own("10.1.0.#"), "127.0.0.1")
		must(err)
		with{"Transport": both}.set(n)
	}})
}
