package mesh

import (
	"net"
	"net/netip"
	"regexp"

	"github.com/libp2p/go-netroute"
)

// interfaces describes the network interfaces of this machine, by each of their addresses.
type interfaces map[netip.Addr]netInterface

type netInterface struct {
	name   string
	subnet netip.Prefix
	// isOrdinary is false for tunnels, for the bridges of containers, and without a carrier.
	isOrdinary      bool
	hasDefaultRoute bool
}

// virtualName matches the names that container runtimes and VPNs give their interfaces.
var virtualName = regexp.MustCompile(
	`^(docker|br-|virbr|lx[cd]br|podman|cni|flannel|cali|cilium|kube|veth|vmnet|vboxnet|u?tun|tap|wg|tailscale|zt)`)

// readInterfaces returns as much as the machine tells. Where a sandbox hides it, the links decide alone.
func readInterfaces() interfaces {
	var outward net.IP
	if routes, err := netroute.New(); err == nil {
		_, _, outward, _ = routes.Route(net.IPv4zero)
	}
	all := interfaces{}
	list, _ := net.Interfaces()
	for _, i := range list {
		isUp, isTunnel := i.Flags&net.FlagRunning != 0, i.Flags&net.FlagPointToPoint != 0
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if subnet, err := netip.ParsePrefix(a.String()); err == nil {
				all[subnet.Addr()] = netInterface{
					name: i.Name, subnet: subnet, isOrdinary: isUp && !isTunnel && !virtualName.MatchString(i.Name),
					hasDefaultRoute: outward.Equal(subnet.Addr().AsSlice()),
				}
			}
		}
	}
	return all
}

func (machine interfaces) has(ip netip.Addr) bool { return machine[ip].name != "" }

// nearEnd returns the address for which a connection speaks. One over IPv6 speaks for its interface's IPv4, since
// libraries write ADDRESS:PORT. One whose near end is not known speaks for the subnet of its far end.
func (machine interfaces) nearEnd(p pathway, candidates []netip.Addr) netip.Addr {
	for _, ip := range candidates {
		isSibling := p.near.Is6() && ip.Is4() && machine.has(ip) && machine[ip].name == machine[p.near].name
		isNeighbour := !p.near.IsValid() && machine[ip].subnet.Contains(p.far)
		if isSibling || isNeighbour {
			return ip
		}
	}
	return p.near
}
