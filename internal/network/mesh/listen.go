package mesh

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/network/host"
)

// openHost starts listening. With Config.KeepPort it first tries the addresses or the port of the last run, so that
// those who knew this peer find it again.
func (m *Mesh) openHost() error {
	cfg, usual := m.cfg.Host, m.cfg.KeepPort
	cfg.Member, cfg.Found, cfg.UserAgent = m.membership.Membership, m.foundNear, "raygo/"+m.cfg.Advert.Version
	cfg.Registerer, cfg.Logger = m.cfg.Registerer, m.log
	port := filepath.Join(m.cfg.Dir, portFile)
	if usual {
		cfg.Listen = []string{"/ip4/127.0.0.1/tcp/" + lastPort(port)}
		cfg.OrListen = []string{"/ip4/127.0.0.1/tcp/0"}
	}
	remembers := m.cfg.KeepListen && !m.membership.Loopback
	again := usual && remembers && m.useLastListen(&cfg)
	h, err := host.New(cfg)
	if err != nil {
		return fmt.Errorf("listen for other peers: %w", err)
	}
	m.host = h
	m.chooseIP(nil)
	now := listening{Listen: cfg.Listen, Announce: cfg.Announce, NoRelay: cfg.NoRelay}
	switch {
	case again && h.ListenErr != nil:
		m.log.Warn("this peer cannot listen where it did last time, so it listens on loopback only: "+
			"start it with --listen", "err", h.ListenErr)
	case again:
		m.cfg.KeepPort = false
		if m.cfg.Host.NoRelay {
			m.keepForRestart(func() error { return m.keepListen(now) })
		}
	case usual:
		m.keepForRestart(func() error { return keepPort(port, h.Addrs()) })
	case remembers:
		m.keepForRestart(func() error { return m.keepListen(now) })
	}
	return nil
}

// listening is the addresses that a member of a cluster was last given. Its peers know it by them.
type listening struct {
	Listen   []string `json:"listen"`
	Announce []string `json:"announce,omitempty"`
	NoRelay  bool     `json:"no_relay,omitempty"`
}

// lastListen reads the addresses that keepListen saved. It returns none if none were ever given.
func (m *Mesh) lastListen() (last listening, err error) {
	path := filepath.Join(m.cfg.Dir, listenFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return last, nil
	}
	if err == nil {
		err = format.CheckJSON(path, b, "listen", 1)
	}
	if err == nil {
		err = json.Unmarshal(b, &last)
	}
	return last, err
}

// keepForRestart stores where this peer listens, now or when the disk works again.
func (m *Mesh) keepForRestart(write func() error) {
	err := write()
	if _, ofDisk := errors.AsType[syscall.Errno](err); ofDisk {
		subject := disk.Subject{What: "its address", Effect: "a restart may change it", Tell: disk.TellNever}
		m.cfg.Disk.Retry(subject, err, write)
	} else if err != nil {
		m.log.Warn("keep where this peer listens, for its next start", "err", err)
	}
}

// keepListen saves the addresses for the next start. It does not overwrite the file of a newer release.
func (m *Mesh) keepListen(now listening) error {
	if _, err := m.lastListen(); errors.Is(err, format.ErrNewer) {
		return err
	}
	b, err := json.Marshal(now)
	if err != nil {
		return err
	}
	return atomicfile.WriteSynced(filepath.Join(m.cfg.Dir, listenFile), append(b, '\n'))
}

// useLastListen replaces the default addresses in cfg with those that this member was last given, and reports whether
// there were any.
func (m *Mesh) useLastListen(cfg *host.Config) bool {
	last, err := m.lastListen()
	if err != nil {
		m.log.Warn("this peer cannot tell where it listened last time, so it listens on loopback only: "+
			"start it with --listen", "err", err)
	}
	if err != nil || len(last.Listen) == 0 {
		return false
	}
	cfg.Listen = last.Listen
	if last.NoRelay && !cfg.HolePunch {
		cfg.NoRelay = true
	}
	if len(cfg.Announce) == 0 {
		cfg.Announce = last.Announce
	}
	return true
}

// foundNear queues a peer that mDNS found. If the queue is full, the peer is skipped until it is
// found again.
func (m *Mesh) foundNear(p peer.AddrInfo) {
	select {
	case m.near <- p:
	default:
	}
}

// Addrs returns the multiaddrs, with /p2p/ID, at which others reach this peer.
func (m *Mesh) Addrs() []string {
	if m == nil {
		return []string{}
	}
	out := []string{}
	// The announced addresses come first, since the first one stands for the machine.
	for _, a := range slices.Concat(m.ip.ordered(m.host.Announced()), m.ip.ordered(m.host.Addrs())) {
		if addr := a.String() + "/p2p/" + m.id; !slices.Contains(out, addr) {
			out = append(out, addr)
		}
	}
	return out[:min(len(out), gossip.MaxAddrs)]
}

// lastPort is the port that the last run listened on, "0" if it is not known.
func lastPort(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return "0"
	}
	port := strings.TrimSpace(string(b))
	if k, err := strconv.ParseUint(port, 10, 16); err != nil || k == 0 {
		return "0"
	}
	return port
}

// keepPort saves the first TCP port among addrs for the next start.
func keepPort(path string, addrs []ma.Multiaddr) error {
	for _, a := range addrs {
		if port, err := a.ValueForProtocol(ma.P_TCP); err == nil {
			return atomicfile.WriteSynced(path, []byte(port+"\n"))
		}
	}
	return fmt.Errorf("this peer listens on no TCP port, only on %v", addrs)
}
