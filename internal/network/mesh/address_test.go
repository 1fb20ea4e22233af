package mesh

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
)

func TestTheLinksChooseTheAddress(t *testing.T) {
	machine := interfaces{}
	add := func(name, subnet string) netip.Addr {
		p := netip.MustParsePrefix(subnet)
		machine[p.Addr()] = netInterface{name, p, !virtualName.MatchString(name), name == "eth0"}
		return p.Addr()
	}
	docker, vpn, lan := add("docker0", "172.17.0.1/16"), add("wg0", "10.8.0.1/24"), add("eth0", "192.168.7.1/24")
	fast, fast6 := add("ib0", "10.9.0.1/24"), add("ib0", "fd00::1/64")
	worker := func(near netip.Addr) pathway { return pathway{near, near.Next(), true} }
	laptop := pathway{near: vpn, far: vpn.Next()}
	for name, c := range map[string]struct {
		paths         []pathway
		current, want netip.Addr
	}{
		"alone":                   {want: lan},
		"cut off for a while":     {nil, vpn, vpn},
		"a peer on this machine":  {[]pathway{{docker, docker, true}}, lan, lan},
		"workers behind a VPN":    {[]pathway{worker(vpn)}, lan, vpn},
		"only a laptop":           {[]pathway{laptop}, lan, vpn},
		"laptops and a worker":    {[]pathway{laptop, laptop, worker(fast)}, vpn, fast},
		"a container and a host":  {[]pathway{worker(docker), worker(lan)}, docker, lan},
		"two networks that work":  {[]pathway{worker(lan), worker(fast)}, fast, fast},
		"most are on one network": {[]pathway{worker(lan), worker(fast), worker(fast)}, lan, fast},
		"IPv6":                    {[]pathway{worker(fast6)}, lan, fast},
		"QUIC":                    {[]pathway{{far: fast.Next(), toWorker: true}}, lan, fast},
	} {
		candidates := slices.SortedFunc(maps.Keys(machine), netip.Addr.Compare)
		if got := bestIP(candidates, c.current, c.paths, machine); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestTheChosenAddressLeadsTheAdvert(t *testing.T) {
	at := func(ip string) ma.Multiaddr { return ma.StringCast("/ip4/" + ip + "/tcp/1") }
	loopback, docker, lan := at("127.0.0.1"), at("172.17.0.1"), at("192.168.7.1")
	ip, _ := directIP(lan)
	var own ownIP
	own.chosen.Store(&ip)
	got := own.ordered([]ma.Multiaddr{loopback, docker, lan})
	if fmt.Sprint(got) != fmt.Sprint([]ma.Multiaddr{loopback, lan, docker}) {
		t.Errorf("the order is %v", got)
	}
	relayed := docker.Encapsulate(ma.StringCast("/p2p-circuit"))
	if got := candidateIPs([]ma.Multiaddr{loopback, relayed}, []pathway{{near: ip}}); len(got) != 1 || got[0] != ip {
		t.Errorf("a peer that only dials out has %v", got)
	}
}
