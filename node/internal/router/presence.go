package router

import (
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// Presence reads one row of the core's table of who is there.
func (h *Handler) Presence(peer string) msg.Presence {
	h.Loop.Lock()
	defer h.Loop.Unlock()
	return h.Loop.Core().Presence(peer)
}

// Presences reads all its rows.
func (h *Handler) Presences() []msg.Presence {
	h.Loop.Lock()
	defer h.Loop.Unlock()
	return h.Loop.Core().Presences()
}

// Unmet reads the rows of the peers of which no run is known.
func (h *Handler) Unmet() []msg.Presence {
	h.Loop.Lock()
	defer h.Loop.Unlock()
	return h.Loop.Core().Unmet()
}

// GraceChanged gives the core the cluster's grace period.
func (h *Handler) GraceChanged(grace time.Duration) { h.Loop.Do(&msg.GraceSet{Grace: grace}) }

// Needs reports whether a job or a log depends on a peer.
func (h *Handler) Needs(peer string) bool {
	h.Loop.Lock()
	defer h.Loop.Unlock()
	return h.Loop.Core().Needs(peer)
}

// HasJobs reports whether a job runs at this peer.
func (h *Handler) HasJobs() bool {
	h.Loop.Lock()
	defer h.Loop.Unlock()
	for range h.Jobs.All() {
		return true
	}
	return false
}

// Owners lists the other peers whose jobs are open here. One may be listed several times.
func (h *Handler) Owners() (owners []string) {
	h.Loop.Lock()
	defer h.Loop.Unlock()
	for j := range h.Jobs.All() {
		if owner := j.Owner(); owner != "" && owner != h.Self {
			owners = append(owners, owner)
		}
	}
	return owners
}
