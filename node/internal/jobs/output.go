package jobs

import (
	"cmp"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
)

// Print passes on what a task of the job has written here, or a warning. The loop is held.
func (j *Job) Print(l *ipc.Log) {
	switch owner := j.Owner(); {
	case !j.showsWarnings(), !j.Logs && !l.Warning:
	case owner != "":
		j.table.Remotes.SendLog(owner, j.ID, l)
	default:
		j.logToDrivers(l)
	}
}

// ShowInventory tells the job's drivers of the packages of a worker here, unless i is nil. The loop is held.
func (j *Job) ShowInventory(i *ipc.Inventory) {
	if i.Size() > ipc.MaxInventory {
		j.table.Logger.Warn("a worker has too many packages to compare them with its driver's", "job", j.ID)
	} else if i != nil {
		j.Print(&ipc.Log{Peer: j.table.Self.ID, Warning: true, Inventory: i})
	}
}

// showsWarnings reports whether the job's drivers get the peers' warnings. Those of a submitted program do, although
// they are not sent what tasks print.
func (j *Job) showsWarnings() bool { return j.Logs || j.Script != nil }

// Warn shows a warning to the job's drivers, and logs it. A hint is only shown. The loop is held.
func (t *Table) Warn(id model.JobID, text string, hint bool) {
	if !hint {
		t.Logger.Warn(text, "job", id)
	}
	j := t.running[id]
	if j == nil || !j.showsWarnings() {
		return
	}
	j.logToDrivers(&ipc.Log{Peer: t.Self.ID, Warning: !hint, Hint: hint, Lines: []string{text}})
}

// Summarize gives the job's drivers a line to show at their end, in place of the last such line. With now, they show
// it at once. The loop is held.
func (j *Job) Summarize(text string, now bool) {
	if j.Ended() {
		return
	}
	l := &ipc.Log{Peer: j.table.Self.ID, Warning: true, Summary: text}
	if now {
		l.Lines = []string{text}
	}
	j.logToDrivers(l)
}

// Listeners counts, for each job that is open here, its drivers and the peers that read its output.
func (t *Table) Listeners() map[model.JobID]int {
	t.Loop.Lock()
	defer t.Loop.Unlock()
	counts := map[model.JobID]int{}
	for id, j := range t.running {
		counts[id] = len(j.drivers) + len(j.readers)
	}
	return counts
}

// WarnOfPeer tells a job's drivers, wherever they run, what is wrong with this peer. text follows the peer's name.
// With callersToo it also tells the drivers of other jobs that call its actors.
func (t *Table) WarnOfPeer(id model.JobID, text string, callersToo bool) {
	l := &ipc.Log{
		Peer: t.Self.ID, Warning: true, ForCallers: callersToo, Lines: []string{"peer " + t.Self.ID + " " + text},
	}
	t.Loop.Turn(func() {
		if j := t.running[id]; j != nil {
			j.Print(l)
		}
	})
}

// ReceiveLog passes output from another peer to the job's drivers. The owner accepts it from
// executors, and other peers from the owner only.
func (t *Table) ReceiveLog(from string, body []byte) {
	var m wire.Log
	var l ipc.Log
	if wire.Decoded(body, &m) != nil || ipc.Unmarshal(m.Body, &l) != nil {
		return
	}
	isPeer := t.Mesh.RoleOf(from) == member.RolePeer
	t.Loop.Turn(func() {
		switch j := t.running[m.Job]; {
		case j == nil || !j.showsWarnings():
		case j.Owner() == "":
			l.Peer = from
			j.logToDrivers(&l)
			j.pauseIfBehind(from)
		case j.Owner() == from, j.handed && isPeer: // An executor may not know of the handover yet.
			l.Peer = cmp.Or(l.Peer, from)
			j.logToDrivers(&l)
			j.pauseIfBehind(from)
		}
	})
}

// logToDrivers sends lines to the local drivers that want them. The owner also forwards them to
// peers with such drivers. The loop is held.
func (j *Job) logToDrivers(l *ipc.Log) {
	if l.Warning || l.Hint {
		for i, line := range l.Lines {
			l.Lines[i] = j.table.Mesh.NameHosts(line)
		}
	}
	for _, d := range j.drivers {
		if d.WantsOutput() || l.Summary != "" {
			d.Show(l)
		}
	}
	if j.Owner() == "" {
		for peer := range j.readers {
			j.table.Remotes.SendLog(peer, j.ID, l)
		}
	}
}

// askForOutput tells the owner of another peer's job whether a driver here wants its output, if that has changed. The
// loop is held.
func (j *Job) askForOutput() {
	owner := j.Owner()
	reads := ""
	if slices.ContainsFunc(j.drivers, Driver.WantsOutput) {
		reads = owner
	}
	if owner == "" || j.Ended() || !j.showsWarnings() || reads == j.outputFrom {
		return
	}
	r := j.table.Remotes.Usable(owner)
	if r == nil {
		return
	}
	if err := r.Send(wire.KindReadsLogs, &wire.ReadsLogs{Job: j.ID, Reads: reads != ""}); err != nil {
		j.table.Logger.Warn("ask for a job's output", "job", j.ID, "owner", owner, "err", err)
		return
	}
	j.outputFrom = reads
}

// ReceiveReadsLogs notes who is to be sent a job's output.
func (t *Table) ReceiveReadsLogs(from string, body []byte) {
	var m wire.ReadsLogs
	if wire.Decoded(body, &m) != nil {
		return
	}
	t.Loop.Lock()
	defer t.Loop.Unlock()
	j := t.running[m.Job]
	switch {
	case j == nil: // One that this peer does not own may be about to be handed to it.
	case !m.Reads:
		delete(j.readers, from)
	case !t.Mesh.CallerAt(from).MayUse(j.BelongsTo):
	case t.Remotes.Get(from) != nil: // ignore it if the link has ended
		if j.readers == nil {
			j.readers = map[string]bool{}
		}
		j.readers[from] = true
		j.ShareShortLog(from)
	}
}

// LinkDown forgets what was agreed with a peer about output. The loop is held.
func (t *Table) LinkDown(peer string) {
	for _, j := range t.running {
		delete(j.readers, peer)
		if j.outputFrom == peer {
			j.outputFrom = ""
		}
	}
}
