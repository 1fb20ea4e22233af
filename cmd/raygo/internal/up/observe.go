package up

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// A provider is asked only while some machine is not in the cluster. Slurm's controller serves a whole site,
	// so it is asked ever more rarely while nothing changes.
	pollEvery, pollRarely = 5 * time.Second, time.Minute
	// askTimeout bounds the questions of one step. After a longer gap this process has been asleep.
	askTimeout = 30 * time.Second
	// listEvery is how often recordJobEnds is called while no job is seen to end.
	listEvery = 20 * time.Second
	// crashWindow is how soon after its last answer a peer's port must refuse for that to count as a crash. It is less
	// than the silence after which a peer drops a link itself.
	crashWindow = 4 * time.Second
	// maxDoors is how many machines a token names beside this one.
	maxDoors = 2
	// maxEnded bounds State.Ended. Beyond it the oldest entry is dropped, and the user is told to
	// run raygo recover.
	maxEnded = 1024
)

// observe queries the peer of this machine, and updates the machines and the demands that the
// autoscaler decides on.
func (l *loop) observe(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	c, err := l.local.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	l.tellEnded(ctx, c)
	status, err := ask.One[ipc.ClusterStatus](ctx, c, ipc.Query{Op: ipc.QueryStatus})
	if err != nil {
		return err
	}
	now, waited := time.Now(), len(l.Demands) > 0
	for _, m := range l.Machines {
		l.update(now, m, status.Nodes.Rows)
	}
	if status.Jobs < l.jobs || now.Sub(l.listed) > listEvery {
		l.listed = now
		recordJobEnds(ctx, c)
	}
	l.jobs = status.Jobs
	l.followAddrs(status.Nodes.Rows)
	l.askOfUnlisted(ctx, c, status.Nodes.Rows)
	l.discountOwnOutage(now)
	l.drainDropped(ctx, c)
	l.Demands = autoscaler.Shortfall(status.Requested, status.Nodes.Rows)
	for _, d := range status.Demands {
		if d.Waits == "" {
			l.Demands = append(l.Demands, autoscaler.Demand{
				Shape: d.Shape, Selector: d.Selector, Count: d.Count, Refused: d.Infeasible != "", Apart: d.Apart,
			})
		}
	}
	if waited != (len(l.Demands) > 0) {
		l.Since = now
	}
	return nil
}

// followAddrs notes where this machine is now, since a laptop moves. It may also be asleep or elsewhere by the time
// that a machine leaves a queue, so a few other machines are named to that one as well.
func (l *loop) followAddrs(rows []ipc.NodeRow) {
	var doors [][]string
	for i := range rows {
		switch r := &rows[i]; {
		case len(r.Addrs) == 0:
		case r.PeerID == l.Peer:
			l.PeerAddrs = r.Addrs
		case r.State == "ALIVE" && r.Labels[machineLabel] != "" && len(doors) < maxDoors:
			doors = append(doors, r.Addrs)
		}
	}
	l.joinAddrs = slices.Concat(l.PeerAddrs, slices.Concat(doors...))
}

// recordJobEnds lists the jobs, which makes the peer of this machine record the ends that it has missed. They would
// otherwise be lost with the machines.
func recordJobEnds(ctx context.Context, c *ask.Client) {
	// A job that this misses is listed as UNKNOWN.
	_, _ = ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Brief: true})
}

// update sets what is known of a machine from its peer's row among rows. The first such row marks it as joined.
func (l *loop) update(now time.Time, m *autoscaler.Machine, rows []ipc.NodeRow) {
	m.Present, m.Awaited, m.Free = false, false, nil
	i := slices.IndexFunc(rows, func(r ipc.NodeRow) bool {
		return r.PeerID == m.Peer || m.Peer == "" && r.Alive && r.Labels[machineLabel] == m.Name
	})
	if i < 0 {
		return
	}
	row := &rows[i]
	if m.Peer == "" {
		m.Peer = row.PeerID
		alike := maps.Clone(row.Labels)
		delete(alike, machineLabel)
		l.Pools[m.Pool].Joined(row.Total, alike)
		l.note("%s has joined with %s", m.Machine, show.Quantities(row.Total))
	}
	m.Present, m.Left = row.Alive, row.State == "LEFT"
	m.Awaited = row.Presence == msg.Unreachable.String() && !row.AbsentSince.IsZero()
	m.Crashed = row.Proof == msg.ProofRefusal.String() && (m.Crashed || now.Sub(m.Answered) < crashWindow)
	if row.Reach != "" {
		m.Answered = now
	}
	if m.Present {
		m.Seen, m.State = now, provider.Unknown
	}
	if row.State == "ALIVE" {
		m.Free, m.Labels = row.Free, row.Labels
	}
}

// askOfUnlisted updates the machines whose peers are not in listed. The cluster's status drops
// peers that have been away for long, so it takes a query of its own to learn whether they have
// left.
func (l *loop) askOfUnlisted(ctx context.Context, c *ask.Client, listed []ipc.NodeRow) {
	q := ipc.Query{Op: ipc.QueryPresence}
	for _, m := range l.Machines {
		if m.Peer != "" && !slices.ContainsFunc(listed, func(r ipc.NodeRow) bool { return r.PeerID == m.Peer }) {
			q.Filters = append(q.Filters, m.Peer)
		}
	}
	if len(q.Filters) == 0 {
		return
	}
	rows, _ := ask.One[[]ipc.NodeRow](ctx, c, q) // without an answer they stay silent
	for _, m := range l.Machines {
		if slices.Contains(q.Filters, m.Peer) {
			l.update(time.Now(), m, rows)
		}
	}
}

// pollProvider starts to ask the provider about the machines that are not in the cluster, if that is due.
func (l *loop) pollProvider(ctx context.Context) {
	var absent []provider.Machine
	for _, m := range l.Machines {
		if !m.Present && !m.Adding && !m.Removing {
			absent = append(absent, m.Machine)
		}
	}
	if !l.Config.Slurm || !slices.Equal(absent, l.absent) {
		l.absent, l.pollPause = absent, pollEvery
	}
	if len(absent) == 0 || l.polling || time.Since(l.polled) < l.pollPause {
		return
	}
	l.polling = true
	l.call(ctx, func(limited context.Context) func() {
		states, err := l.from.Look(limited, absent)
		return func() {
			l.polling, l.polled, l.pollPause = false, time.Now(), min(l.pollPause*3/2, pollRarely)
			if err != nil {
				l.note("%s", err)
				return
			}
			for _, m := range l.Machines {
				if !slices.Contains(absent, m.Machine) {
					continue
				}
				if m.State == provider.Queued { // its time to join begins when it leaves the queue
					m.Seen = l.polled
				}
				if m.State != states[m.Name] {
					m.State, l.pollPause = states[m.Name], pollEvery
				}
				if m.State == provider.Ended {
					l.noteEnded(m)
				}
			}
			l.dialHosts(ctx)
		}
	})
}

// noteEnded adds a machine's peer to State.Ended, since the peer's identity was deleted with the machine. A peer that
// the user has given a --data-dir may come back, and is left out.
func (l *loop) noteEnded(m *autoscaler.Machine) {
	if m.Peer == "" || l.Config.hasPeerFlag("--data-dir") || slices.Contains(l.Ended, m.Peer) {
		return
	}
	if len(l.Ended) >= maxEnded {
		l.note("the cluster was never told that peer %s is permanently lost: run 'raygo recover'", l.Ended[0])
		l.Ended = l.Ended[1:]
	}
	l.Ended = append(l.Ended, m.Peer)
}

// tellEnded tells the cluster that the peers in State.Ended are gone for good. A peer whose link has not ended yet
// stays in the list for the next time.
func (l *loop) tellEnded(ctx context.Context, c *ask.Client) {
	if len(l.Ended) == 0 {
		return
	}
	q := ipc.Query{Op: ipc.QueryRecover, ID: ipc.RecoverEnded, Filters: l.Ended}
	taken, err := ask.One[[]ipc.WaitingJob](ctx, c, q)
	if err != nil {
		l.note("tell the cluster which machines have ended: %s", err)
	}
	for _, t := range taken {
		l.Ended = slices.DeleteFunc(l.Ended, func(peer string) bool { return slices.Contains(t.Peers, peer) })
	}
}

// discountOwnOutage restarts the timeouts of machines while this machine seems cut off, and after
// it has been asleep. Otherwise machines whose links come back a little later than the rest would
// be removed at once.
func (l *loop) discountOwnOutage(now time.Time) {
	cutOff, slept := l.CutOff(), now.Sub(l.observed) > askTimeout
	if cutOff && !l.wasCutOff {
		l.note("%s", CutOffNote)
	}
	l.observed, l.wasCutOff = now, cutOff
	for _, m := range l.Machines {
		if slept || cutOff && m.State == provider.Unknown {
			m.Seen = now
		}
	}
}

// CutOffNote says what the autoscaler does while most machines are silent.
const CutOffNote = "most machines are unreachable, so this machine may be cut off: no machine is removed unless its " +
	"provider or 'raygo recover peers' declares it lost"
