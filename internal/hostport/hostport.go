// Package hostport converts addresses such as host:port to multiaddrs.
package hostport

import (
	"cmp"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// DefaultPort is that of a peer whose DNS name is given without one.
const DefaultPort = "4001"

// Multiaddr turns host:port into a multiaddr, and returns anything else as it is. As for other servers,
// :port is all interfaces.
func Multiaddr(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil || strings.Contains(address, "/") {
		return address
	}
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return address
	}
	if host == "localhost" {
		host = "127.0.0.1"
	}
	ip, err := netip.ParseAddr(cmp.Or(host, "0.0.0.0"))
	switch {
	case err != nil:
		return "/dns/" + host + "/tcp/" + port
	case ip.Is4():
		return "/ip4/" + ip.String() + "/tcp/" + port
	}
	return "/ip6/" + ip.String() + "/tcp/" + port
}

// dottedName matches a DNS name with a dot. A single word is more likely a mistake than a host.
var dottedName = regexp.MustCompile(`^([\w-]+\.)+[A-Za-z][\w-]*\.?$`)

// rayClient matches the address of Ray Client. Its usual port stands for that of the head of 'ray start'.
var rayClient = regexp.MustCompile(`^ray://([\w.-]+|\[[\da-fA-F:.]+\])(?::(\d+))?/?$`)

const rayClientPort, rayHeadPort = "10001", "6379"

// Peer is Multiaddr for the address of another peer, which may also be a DNS name without a port, or
// ray://HOST[:PORT].
func Peer(address string) string {
	if m := rayClient.FindStringSubmatch(address); m != nil {
		port := m[2]
		if port == "" || port == rayClientPort {
			port = rayHeadPort
		}
		return Multiaddr(m[1] + ":" + port)
	}
	if dottedName.MatchString(address) && !strings.HasSuffix(address, ".sock") {
		address = net.JoinHostPort(address, DefaultPort)
	}
	return Multiaddr(address)
}

// hostName matches the name of a host. A number is more likely a port.
var hostName = regexp.MustCompile(`^([\w-]+\.)*[A-Za-z][\w-]*\.?$`)

// Announced is Multiaddr for a peer's own address, which may also be an IP address or a name alone. The multiaddr then
// has no port.
func Announced(address string) string {
	if _, err := netip.ParseAddr(address); err != nil && !hostName.MatchString(address) {
		return Multiaddr(address)
	}
	return strings.TrimSuffix(Multiaddr(net.JoinHostPort(address, "0")), "/tcp/0")
}
