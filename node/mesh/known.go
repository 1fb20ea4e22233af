package mesh

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
)

// Bounds of the peers that are remembered from one start to the next.
const (
	maxKnown     = 1024
	forgetAfter  = 14 * 24 * time.Hour
	maxAddrs     = 16
	maxKnownFile = 4 << 20
)

// knownPeer is a peer that was met, as it is kept on disk.
type knownPeer struct {
	Peer  string    `json:"peer"`
	Addrs []string  `json:"addrs"`
	Seen  time.Time `json:"seen"` // when it was last seen alive
}

// Known remembers the peers that this one has met. With them a restarted peer finds its cluster
// even if its bootstrap peers are gone. It is safe for concurrent use.
type Known struct {
	path string

	mu      sync.Mutex // guards all below
	byID    map[string]*knownPeer
	changed bool
}

// OpenKnown reads the file of an earlier run. On an error it still returns a usable, empty list.
func OpenKnown(path string, now time.Time) (*Known, error) {
	k := &Known{path: path, byID: map[string]*knownPeer{}}
	st, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return k, nil
	}
	if err == nil && st.Size() > maxKnownFile {
		err = fmt.Errorf("%d bytes", st.Size())
	}
	var b []byte
	if err == nil {
		b, err = os.ReadFile(path)
	}
	var all []knownPeer
	if err == nil {
		err = json.Unmarshal(b, &all)
	}
	if err != nil {
		return k, fmt.Errorf("read the known peers %s: %w", path, err)
	}
	for i := range all {
		if now.Sub(all[i].Seen) < forgetAfter && all[i].Peer != "" && len(all[i].Addrs) > 0 {
			k.byID[all[i].Peer] = &all[i]
		}
	}
	return k, nil
}

// Has reports whether a peer is known.
func (k *Known) Has(peer string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.byID[peer] != nil
}

// Addrs returns the addresses of all known peers.
func (k *Known) Addrs() (all []string) {
	for _, p := range k.all() {
		all = append(all, p.Addrs...)
	}
	return all
}

// saw notes that a peer is alive, and its addresses.
func (k *Known) saw(peer string, addrs []string, now time.Time) {
	if len(addrs) == 0 {
		return
	}
	addrs = addrs[:min(len(addrs), maxAddrs)]
	k.mu.Lock()
	defer k.mu.Unlock()
	if have := k.byID[peer]; have != nil {
		k.changed = k.changed || !slices.Equal(have.Addrs, addrs) || now.Sub(have.Seen) > time.Hour
		have.Addrs, have.Seen = slices.Clone(addrs), now
		return
	}
	if len(k.byID) >= maxKnown {
		delete(k.byID, slices.MaxFunc(slices.Collect(maps.Values(k.byID)), byAge).Peer)
	}
	k.byID[peer] = &knownPeer{Peer: peer, Addrs: slices.Clone(addrs), Seen: now}
	k.changed = true
}

func byAge(a, b *knownPeer) int { return b.Seen.Compare(a.Seen) }

// all returns the known peers, most recently seen first.
func (k *Known) all() []knownPeer {
	k.mu.Lock()
	defer k.mu.Unlock()
	var all []knownPeer
	for _, p := range slices.SortedFunc(maps.Values(k.byID), byAge) {
		all = append(all, knownPeer{p.Peer, slices.Clone(p.Addrs), p.Seen})
	}
	return all
}

// save writes the list if it has changed.
func (k *Known) save() error {
	k.mu.Lock()
	changed := k.changed
	k.changed = false
	k.mu.Unlock()
	if !changed {
		return nil
	}
	b, err := json.MarshalIndent(k.all(), "", " ")
	if err == nil {
		err = atomicfile.Write(k.path, b)
	}
	if err != nil {
		return fmt.Errorf("keep the known peers: %w", err)
	}
	return nil
}
