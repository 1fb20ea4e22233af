package mesh

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	ma "github.com/multiformats/go-multiaddr"
)

// A machine has many addresses, and some lead nowhere: Docker gives the same one to every host. Libraries such as torch
// ask for the one address of a node, and have other nodes connect to it. The links show which one works.

// ownIP is the address that stands for this peer's machine.
type ownIP struct {
	// chosen is nil while the peer has nothing but loopback.
	chosen atomic.Pointer[netip.Addr]

	mu sync.Mutex // is held while an address is chosen, and guards the rest
	// interfaces describes the machine as it was when the peer had the addresses in readFor.
	interfaces interfaces
	readFor    []netip.Addr
}

// pathway is a direct connection with a member.
type pathway struct {
	near, far netip.Addr
	// toWorker says that the member takes work and stays. A laptop may come by a VPN that the others do not have.
	toWorker bool
}

// IP returns the address at which the other peers reach this machine, or "" if it has none but loopback.
func (m *Mesh) IP() string {
	if m == nil {
		return ""
	}
	m.chooseIP(m.pathways())
	if ip := m.ip.chosen.Load(); ip != nil {
		return ip.String()
	}
	return ""
}

// pathways lists the direct connections that do not go over loopback.
func (m *Mesh) pathways() (all []pathway) {
	for _, c := range m.host.Network().Conns() {
		if far, ok := directIP(c.RemoteMultiaddr()); ok {
			near, _ := directIP(c.LocalMultiaddr()) // QUIC does not say
			all = append(all, pathway{near, far, m.roster.isWorker(c.RemotePeer().String())})
		}
	}
	return all
}

// isWorker reports whether a member offers resources, and is not transient.
func (w *roster) isWorker(id string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.others[id]
	return o != nil && len(o.advert.Totals) > 0 && !o.advert.Transient
}

// chooseIP brings the peer's address up to date.
func (m *Mesh) chooseIP(paths []pathway) {
	own := &m.ip
	own.mu.Lock()
	defer own.mu.Unlock()
	advertised := m.host.Announced()
	if len(advertised) == 0 {
		advertised = m.host.Addrs()
	}
	candidates := candidateIPs(advertised, paths)
	if len(candidates) == 0 {
		own.chosen.Store(nil)
		return
	}
	isSimulated := m.cfg.Host.Transport != nil
	if len(candidates) > 1 && !isSimulated && !slices.Equal(candidates, own.readFor) {
		own.interfaces = readInterfaces()
		own.readFor = candidates
	}
	var current netip.Addr
	if ip := own.chosen.Load(); ip != nil {
		current = *ip
	}
	best := bestIP(candidates, current, paths, own.interfaces)
	own.chosen.Store(&best)
}

// candidateIPs returns the advertised addresses, in order. A peer that only dials out has those of its connections.
func candidateIPs(advertised []ma.Multiaddr, paths []pathway) (all []netip.Addr) {
	for _, a := range advertised {
		if ip, ok := directIP(a); ok {
			all = append(all, ip)
		}
	}
	if len(all) == 0 {
		for _, p := range paths {
			if p.near.IsValid() {
				all = append(all, p.near)
			}
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

// bestIP chooses among at least one candidate. It keeps the current one unless another is clearly better, since
// programs remember it.
func bestIP(candidates []netip.Addr, current netip.Addr, paths []pathway, machine interfaces) netip.Addr {
	members, workers, most := map[netip.Addr]int{}, map[netip.Addr]int{}, 0
	for _, p := range paths {
		if machine.has(p.far) { // a peer on this machine reaches every address
			continue
		}
		near := machine.nearEnd(p, candidates)
		members[near]++
		if p.toWorker {
			workers[near]++
			most = max(most, workers[near])
		}
	}
	if len(members) == 0 && slices.Contains(candidates, current) {
		return current
	}
	for _, isPreferred := range []func(netip.Addr) bool{
		func(ip netip.Addr) bool { return 2*workers[ip] > most },
		func(ip netip.Addr) bool { return members[ip] > 0 },
		func(ip netip.Addr) bool { return machine[ip].isOrdinary },
		func(ip netip.Addr) bool { return ip == current },
		func(ip netip.Addr) bool { return machine[ip].hasDefaultRoute },
	} {
		left := slices.DeleteFunc(slices.Clone(candidates), func(ip netip.Addr) bool { return !isPreferred(ip) })
		if len(left) > 0 {
			candidates = left
		}
	}
	return candidates[0]
}

// directIP returns the IP address in a multiaddr, unless that is a relay's, or means nothing on other machines.
func directIP(a ma.Multiaddr) (netip.Addr, bool) {
	if _, err := a.ValueForProtocol(ma.P_CIRCUIT); err == nil || len(a) == 0 {
		return netip.Addr{}, false
	}
	ip, err := netip.ParseAddr(a[0].Value())
	if err != nil || ip.IsLoopback() || ip.IsUnspecified() {
		return netip.Addr{}, false
	}
	return ip, true
}

// ordered puts the addresses with the chosen IP before all others but loopback's. Who has only an advert, as of a
// unreachable peer, takes the first such for the peer's address. So do the programs of 0.3.0.
func (own *ownIP) ordered(addrs []ma.Multiaddr) []ma.Multiaddr {
	chosen := own.chosen.Load()
	first := slices.IndexFunc(addrs, func(a ma.Multiaddr) bool { return fromElsewhere(a.String()) })
	if chosen == nil || first < 0 {
		return addrs
	}
	var with, without []ma.Multiaddr
	for _, a := range addrs[first:] {
		if ip, _ := directIP(a); ip == *chosen {
			with = append(with, a)
		} else {
			without = append(without, a)
		}
	}
	return slices.Concat(addrs[:first], with, without)
}
