package jobs

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
)

// A detached job's log does not say how its program or the job itself ended. Its owner tells the
// followers beside the log, so that lists stay right when the owner is gone. Nothing waits for that.

// noteDriver notes how a program of a detached job ended. The job goes on. The loop is held.
func (j *Job) noteDriver(g *ipc.Goodbye) {
	if j.Ended() || j.HasLeft() || j.Script != nil {
		return
	}
	j.lastDriver = g
	if owner := j.Owner(); owner != "" {
		j.table.tell([]string{owner}, &wire.JobNews{Job: j.ID, Driver: ipc.Marshal(g)})
		return
	}
	j.ShareLastDriver()
}

// ShareLastDriver tells the followers of this peer's job how its last program ended. The loop is held.
func (j *Job) ShareLastDriver() {
	if j.Followed != nil && j.lastDriver != nil {
		j.table.tell(j.Followed.Followers, &wire.JobNews{Job: j.ID, Driver: ipc.Marshal(j.lastDriver)})
	}
}

// shareEnd gives the last row of this peer's job to its followers, and to the peer that submitted it.
// The loop is held.
func (j *Job) shareEnd(row *ipc.JobRow) {
	if j.Followed == nil || j.HasLeft() || j.table.Loop.Stopped() {
		return
	}
	peers := slices.Clone(j.Followed.Followers)
	if s := j.Script; s != nil && j.table.Remotes.Get(s.Submitter) != nil && !slices.Contains(peers, s.Submitter) {
		peers = append(peers, s.Submitter)
	}
	j.table.tell(peers, &wire.JobNews{Job: j.ID, Row: ipc.Marshal(row)})
}

// cutOff returns how the last program of a detached job ended, if it failed or was stopped and no
// other has attached since. Otherwise it returns nil. The loop is held.
func (j *Job) cutOff() *ipc.Goodbye {
	g := j.lastDriver
	if g == nil || g.State == ipc.JobFinished {
		return nil
	}
	return &ipc.Goodbye{State: g.State, Reason: "its program did not run to its end: " + g.Reason}
}

// tell sends news in the background. The loop is held.
func (t *Table) tell(peers []string, news *wire.JobNews) {
	for _, peer := range peers {
		t.Loop.Go(func() {
			if err := t.Mesh.Ask(t.Loop.Context(), peer, wire.OpJobNews, news, &struct{}{}); err != nil {
				t.Logger.Debug("tell a peer of a job", "job", news.Job, "peer", peer, "err", err)
			}
		})
	}
}

// Hear handles another peer's report of how a detached job, or a program of it, has ended. The loop must not be held.
func (t *Table) Hear(peer string, news *wire.JobNews) error {
	if t.Mesh.RoleOf(peer) != member.RolePeer {
		if err := t.Book.MayUse(t.Mesh.CallerAt(peer), news.Job); err != nil {
			return err
		}
	}
	if news.Row != nil {
		return t.hearEnd(peer, news)
	}
	if news.ShortLog != 0 {
		t.Loop.Turn(func() {
			if j := t.running[news.Job]; j != nil {
				j.noteShortLog(time.Unix(news.ShortLog, 0))
			}
		})
		return nil
	}
	var g ipc.Goodbye
	if err := ipc.Unmarshal(news.Driver, &g); err != nil {
		return err
	}
	if !isEnd(g.State) || len(g.Reason) > ipc.MaxReason {
		return model.Fail(model.CodeRefused, "this is not how a program ends")
	}
	t.Loop.Lock()
	defer t.Loop.Unlock()
	if j := t.running[news.Job]; j != nil && j.Detached {
		j.lastDriver = &g
		if j.Owner() == "" {
			j.ShareLastDriver()
		}
	}
	return nil
}

// maxJobRow bounds the encoded row of another peer's job.
const maxJobRow = 16 << 10

// hearEnd records the final row of a job that the sending peer owned.
func (t *Table) hearEnd(peer string, news *wire.JobNews) error {
	var row ipc.JobRow
	decoded := false
	if len(news.Row) <= maxJobRow {
		decoded = ipc.Unmarshal(news.Row, &row) == nil
	}
	if !decoded || row.JobID != news.Job.String() || row.PeerID != peer || !isEnd(row.State) {
		return model.Fail(model.CodeRefused, "this is not the last row of a job of peer %s", peer)
	}
	t.Book.EndedElsewhere(row)
	return nil
}

// isEnd reports whether a job in this state has ended.
func isEnd(state string) bool {
	return state == ipc.JobFinished || state == ipc.JobFailed || state == ipc.JobStopped
}
