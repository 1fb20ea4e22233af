package ipc

import (
	"cmp"
	"strings"
)

// Host returns the address of the peer's machine, or "" if none is known.
func (r *NodeRow) Host() string { return cmp.Or(r.IP, HostIn(r.Addrs)) }

// HostIn returns the IP address or name in the first of a peer's multiaddrs that is neither a relay's nor loopback.
// Failing that it returns the one of loopback, or "".
func HostIn(addrs []string) (loopback string) {
	for _, addr := range addrs {
		parts := strings.SplitN(addr, "/", 4)
		switch {
		case len(parts) < 3, strings.Contains(addr, "/p2p-circuit"):
		case parts[2] == "127.0.0.1", parts[2] == "::1":
			loopback = cmp.Or(loopback, parts[2])
		default:
			return parts[2]
		}
	}
	return loopback
}
