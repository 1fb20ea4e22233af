package job

import (
	"maps"
	"slices"
	"strings"
)

// A peer's disk is a holder of its own, because it outlives the peer's process: PeerLost for the peer
// leaves the copies on its disk alone. Apply knows no difference between the two kinds of holder.
const diskSuffix = "/disk"

// DiskOf names the disk of a peer, as a holder of objects.
func DiskOf(peer string) string { return peer + diskSuffix }

// PeerOf returns the peer that a holder is, or whose disk it is.
func PeerOf(holder string) (peer string, isDisk bool) { return strings.CutSuffix(holder, diskSuffix) }

// Disks are the peers that have a copy of some object on their disk, sorted.
func (s *State) Disks() (peers []string) {
	for _, holder := range slices.Sorted(maps.Keys(s.copiesAt)) {
		if peer, isDisk := PeerOf(holder); isDisk {
			peers = append(peers, peer)
		}
	}
	return peers
}

// appendServers appends the peers from which the object can be fetched. Those that have it only on disk
// come last.
func (o *Object) appendServers(peers []string) []string {
	for _, holder := range o.Holders() {
		if _, isDisk := PeerOf(holder); !isDisk {
			peers = append(peers, holder)
		}
	}
	for _, holder := range o.Holders() {
		if peer, isDisk := PeerOf(holder); isDisk && !o.IsAt(peer) {
			peers = append(peers, peer)
		}
	}
	return peers
}

// maxAncestors bounds the search of Irreplaceable. An object that would take more tasks to make again
// counts as irreplaceable, so a long chain of results is saved now and then.
const maxAncestors = 1024

// Irreplaceable reports whether the bytes of a stored object could not be made again if all stores were
// emptied: it was put, its task may not run again, or that task needs such bytes that are already freed.
func (o *Object) Irreplaceable() bool {
	s := o.job
	seen := map[*Object]bool{o: true}
	for open := []*Object{o}; len(open) > 0; {
		next := pop(&open)
		call := s.CallOf(next.ID.Task())
		if call == nil || len(seen) > maxAncestors {
			return true
		}
		if running := s.Task(call.ID); running != nil && !running.Rebuilt {
			if s.NoLineage || running.options().MaxRetries == 0 {
				return true
			}
			continue // a generator that still runs holds its arguments
		}
		if next.whyLost() != nil {
			return true
		}
		for _, id := range slices.Concat(call.Deps, call.Pins) {
			// An argument that still has bytes is judged by itself.
			if arg := s.Object(id); arg != nil && arg.Lost() && !seen[arg] {
				seen[arg] = true
				open = append(open, arg)
			}
		}
	}
	return false
}
