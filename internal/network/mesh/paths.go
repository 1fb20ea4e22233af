package mesh

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/internal/ipc"
)

// This file describes the paths between members for people.

// maxNamed bounds the peers that one sentence names.
const maxNamed = 3

// NameOf returns a member's machine and the end of its ID, for messages.
func (m *Mesh) NameOf(id string) string {
	m.roster.mu.Lock()
	defer m.roster.mu.Unlock()
	name := ""
	if id == m.id {
		name = m.cfg.Advert.Host
	} else if o := m.roster.others[id]; o != nil {
		name = o.hostName()
	}
	if name == "" {
		return id
	}
	return fmt.Sprintf("%s (…%s)", name, id[max(len(id)-8, 0):])
}

// adviceOnRelays has a sentence for each relay of these links: whom it leads to, and which port would replace it.
func (m *Mesh) adviceOnRelays(links []ipc.LinkRow) (advice []string) {
	behind := map[string][]string{}
	for _, l := range links {
		if l.Via != "" {
			behind[l.Via] = append(behind[l.Via], m.NameOf(l.PeerID))
		}
	}
	for _, relay := range slices.Sorted(maps.Keys(behind)) {
		names := behind[relay]
		if more := len(names) - maxNamed; more > 0 {
			names = append(names[:maxNamed], fmt.Sprintf("and %d more", more))
		}
		advice = append(advice, fmt.Sprintf("relayed through %s to %s; for a direct link, %s",
			m.NameOf(relay), strings.Join(names, ", "), m.howToOpen()))
	}
	return advice
}

// howToOpen says how to let others dial this peer.
func (m *Mesh) howToOpen() string {
	for _, a := range slices.Concat(m.host.Announced(), m.host.Addrs()) {
		port, err := a.ValueForProtocol(ma.P_TCP)
		if err == nil && fromElsewhere(a.String()) && relayIn(a.String()) == "" {
			return fmt.Sprintf("open TCP port %s of this peer (behind a router, forward it and pass --announce)", port)
		}
	}
	return "start this peer with --listen, and open that port"
}

// Dial links to a member that cannot find this peer by itself. The error lists the addresses.
func (m *Mesh) Dial(ctx context.Context, addrs []string) error {
	if m == nil {
		return errors.New("this peer is in no cluster")
	}
	if err := m.Links.Connect(ctx, addrs...); err != nil {
		return fmt.Errorf("no link at %s: %s", listAddrs(addrs), strings.TrimLeft(dialFailure(err), " *"))
	}
	return nil
}

// listAddrs lists multiaddrs without their peers' IDs.
func listAddrs(addrs []string) string {
	var short []string
	for _, addr := range addrs {
		addr, _, _ = strings.Cut(addr, "/p2p/")
		if !slices.Contains(short, addr) && len(short) < maxAddrs {
			short = append(short, addr)
		}
	}
	return strings.Join(short, ", ")
}
