package node

import (
	"cmp"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/node/memo"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// memoLookup answers whether the result of a call is known. Hashing stored arguments can be slow,
// so it runs in the background. The loop is held.
func (n *Node) memoLookup(e *msg.Memo) {
	cl, j := n.classes[e.Class], n.jobs[e.Task.Job()]
	answer := &msg.MemoAnswer{Task: e.Task, Award: e.Award}
	args, err := ipc.ParseArgs(e.Args)
	if cl == nil || j == nil || err != nil || len(args.Nested) > 0 {
		n.later(answer) // a ref inside has no content yet
		return
	}
	mayRestart := j.mayRestart()
	n.wg.Go(func() {
		call := memo.Call{Identity: j.BelongsTo, Class: &cl.Def, Args: args.List, Values: e.Values}
		// Without a CID no other job shares results. A job that may restart needs the same keys at a later
		// owner, which may not have the program.
		call.Program = j.id.String()
		if !mayRestart {
			call.Program = cmp.Or(j.programName(n.ctx), call.Program)
		}
		key, ok := call.Key(n.ctx, n.store)
		exists := func(id raygo.ObjectID) bool { _, ok := n.core.Object(id); return ok }
		n.turn(func() {
			if ok {
				answer.Value = n.memos.Find(e.Task, key, exists)
				j.shareMemo(&wire.Memo{Task: e.Task, Key: key, Value: answer.Value})
			}
			n.step(answer)
		})
	})
}

// memoKeep keeps the result of a memoized call. The loop is held.
func (n *Node) memoKeep(e *msg.MemoKeep) {
	key, kept := n.memos.Keep(e.Task, e.Value)
	if j := n.jobs[e.Task.Job()]; kept && j != nil {
		j.shareMemo(&wire.Memo{Task: e.Task, Key: key, Value: e.Value})
	}
}

// mayRestart reports whether the job's program may start again, and then repeat its calls.
func (j *job) mayRestart() bool { return j.Script != nil && j.Script.Restarts != 0 }

// shareMemo tells a job's followers of a memoized call, since the owner may die with the script. A
// follower that does not get it runs the call again at worst. The loop is held.
func (j *job) shareMemo(m *wire.Memo) {
	if !j.mayRestart() || j.followed == nil || j.owner() != "" {
		return
	}
	n := j.n
	for _, peer := range j.followed.Followers {
		r := n.remotes[peer]
		if r == nil || r.full {
			continue
		}
		if err := r.send(wire.KindMemo, m); err != nil {
			n.log.Debug("share a memoized result", "job", j.id, "peer", peer, "err", err)
		}
	}
}

// shareMemos tells a follower all that shareMemo has said so far. That is due when it becomes a follower,
// and when it rejoins: it may have missed some, or not have believed this peer yet. The loop is held.
func (j *job) shareMemos(peer string) {
	n, r := j.n, j.n.remotes[peer]
	if !j.mayRestart() || j.followed == nil || j.owner() != "" || r == nil ||
		!slices.Contains(j.followed.Followers, peer) {
		return
	}
	var rest []wire.Memo
	n.memos.Of(j.id, func(task raygo.TaskID, key memo.Key, v msg.Value) {
		rest = append(rest, wire.Memo{Task: task, Key: key, Value: v})
	})
	send := func() { // as many as the link has room for
		for len(rest) > 0 && !n.behind(peer) {
			if n.remotes[peer] != r || r.full || r.send(wire.KindMemo, &rest[0]) != nil {
				rest = nil // it rejoins on its next link
				return
			}
			rest = rest[1:]
		}
	}
	if send(); len(rest) == 0 {
		return
	}
	n.wg.Go(func() {
		for len(rest) > 0 && beat.Sleep(n.ctx, latePeriod) {
			n.turn(send)
		}
	})
}

// rejoined sees to a peer that has accepted this one as the owner of a job.
func (r *remote) rejoined(m *msg.Rejoin) {
	r.n.turn(func() {
		if j := r.n.jobs[m.Job]; j != nil && m.Session != 0 {
			j.shareMemos(r.id)
		}
	})
}

// sharedMemo takes what the owner of a job says of a memoized call.
func (r *remote) sharedMemo(body []byte) {
	var m wire.Memo
	if wire.Decoded(body, &m) != nil || len(m.Value.Bytes) > raygo.InlineLimit {
		return
	}
	n := r.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if j := n.jobs[m.Task.Job()]; j != nil && j.mayRestart() && j.owner() == r.id {
		n.memos.Learn(m.Task, m.Key, m.Value)
	}
}
