package status

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// This file decides who gets the dashboard and its JSON. The probes reveal nothing, and are for everyone.

// A hostList has the hosts under which the program has published the dashboard, in the form of hostOf.
type hostList []string

func newHostList(hosts []string) (list hostList) {
	for _, host := range hosts {
		if host = hostOf(host); host != "" { // an unset variable publishes nothing
			list = append(list, host)
		}
	}
	return list
}

// admits reports whether a request may have the dashboard, and otherwise responds with the reason.
func (l hostList) admits(w http.ResponseWriter, r *http.Request) bool {
	host := hostOf(r.Host)
	switch {
	case slices.Contains(l, host):
		return true
	case !isAddress(host): // its owner could point it at this server, and then read the dashboard from their own site (DNS rebinding)
		http.Error(w, "Host not allowed. Pass this host name to status.Handler.", http.StatusMisdirectedRequest)
		return false
	case isLocal(r) || slices.ContainsFunc(l, isWildcard):
		return true
	}
	http.Error(w, "The dashboard is served only over loopback. Use nekton page, or pass this address to status.Handler.", http.StatusForbidden)
	return false
}

// hostOf returns the host of "host" or "host:port", in one spelling.
func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	return strings.ToLower(strings.TrimSuffix(strings.Trim(address, "[]"), "."))
}

// isAddress reports whether a host does not depend on DNS. A browser never sends an empty one.
func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil || host == "localhost" || host == ""
}

func isWildcard(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return ip.IsUnspecified()
}

// isLocal reports whether a request comes from this host, with no sign of a proxy. A sidecar connects from loopback to another address.
func isLocal(r *http.Request) bool {
	for _, header := range []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"} {
		if r.Header.Get(header) != "" {
			return false
		}
	}
	server, isKnown := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return isLoopback(r.RemoteAddr) && (!isKnown || isLoopback(server.String()))
}

func isLoopback(address string) bool {
	at, _ := netip.ParseAddrPort(address)
	return at.Addr().IsLoopback()
}
