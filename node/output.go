package node

import (
	"slices"
	"strings"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/output"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of output on its way to the owner of its job. With a link that is behind,
// lines are dropped and counted.
const logBatch = 64 << 10 // bytes sent at once

// jobLog is output that waits to be sent to the owner of its job.
type jobLog struct {
	job raygo.JobID
	log ipc.Log
}

// logTo queues a line for the job's owner, or for a peer with one of its drivers. The queue is sent
// before the next message to that peer, so output arrives before the result. It is also sent when
// it is large or old. The loop is held.
func (n *Node) logTo(peer string, id raygo.JobID, l *ipc.Log) {
	r := n.remotes[peer]
	if r == nil {
		return
	}
	if k := len(r.logs) - 1; k >= 0 && r.logs[k].job == id && sameSource(&r.logs[k].log, l) {
		r.logs[k].log.Lines = append(r.logs[k].log.Lines, l.Lines...)
	} else {
		own := *l
		own.Lines = slices.Clone(l.Lines) // more may be appended
		r.logs = append(r.logs, jobLog{id, own})
		r.logged += len(l.Function)
	}
	for _, line := range l.Lines {
		r.logged += len(line) + 16
	}
	if r.logged >= logBatch {
		r.flushLogs()
	} else {
		n.lookLate(calmPeriod)
	}
}

// sameSource reports whether lines may be shown together.
func sameSource(a, b *ipc.Log) bool {
	return a.PID == b.PID && a.Stderr == b.Stderr && a.Function == b.Function && a.Peer == b.Peer &&
		a.Warning == b.Warning && a.Hint == b.Hint
}

// flushLogs sends the lines that wait. The loop is held.
func (r *remote) flushLogs() {
	n := r.n
	logs := r.logs
	r.logs, r.logged = nil, 0
	if r.full || n.behind(r.id) {
		n.metrics.logsDropped.Add(float64(len(logs)))
		return
	}
	for i := range logs {
		if r.send(wire.KindLog, &wire.Log{Job: logs[i].job, Body: ipc.Marshal(&logs[i].log)}) != nil {
			n.metrics.logsDropped.Add(float64(len(logs[i].log.Lines)))
		}
	}
}

// foreignLog passes output from another peer to the job's drivers. The owner accepts it from
// executors, and other peers from the owner only.
func (r *remote) foreignLog(body []byte) {
	var m wire.Log
	var l ipc.Log
	if wire.Decoded(body, &m) != nil || ipc.Unmarshal(m.Body, &l) != nil {
		return
	}
	r.n.turn(func() {
		switch j := r.n.jobs[m.Job]; {
		case j == nil || !j.Logs:
		case j.owner() == "":
			l.Peer = r.id
			j.logToDrivers(&l)
		case j.owner() == r.id:
			j.logToDrivers(&l)
		}
	})
}

// logToDrivers sends lines to the local drivers that want them. The owner also forwards them to
// peers with such drivers. The loop is held.
func (j *job) logToDrivers(l *ipc.Log) {
	for _, p := range slices.Clone(j.drivers) {
		switch {
		case !p.hello.LogToDriver:
		case p.conn.Backlog() < softBacklog:
			p.send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeLog, l) })
		default:
			j.n.metrics.logsDropped.Inc()
		}
	}
	if j.owner() == "" {
		for peer := range j.readers {
			j.n.logTo(peer, j.id, l)
		}
	}
}

// tellReads tells the owner of a job whether there are drivers of it here. The loop
// is held.
func (j *job) tellReads() {
	owner := j.owner()
	reads := ""
	if slices.ContainsFunc(j.drivers, func(p *proc) bool { return p.hello.LogToDriver }) {
		reads = owner
	}
	if owner == "" || j.ended || !j.Logs || reads == j.reads {
		return
	}
	r := j.n.remotes[owner]
	if r == nil || r.full {
		return
	}
	if err := r.send(wire.KindReadsLogs, &wire.ReadsLogs{Job: j.id, Reads: reads != ""}); err != nil {
		j.n.log.Warn("ask for a job's output", "job", j.id, "owner", owner, "err", err)
		return
	}
	j.reads = reads
}

// readsLogs notes who is to be sent a job's output.
func (r *remote) readsLogs(body []byte) {
	n := r.n
	var m wire.ReadsLogs
	if wire.Decoded(body, &m) != nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	j := n.jobs[m.Job]
	switch {
	case j == nil || j.owner() != "" || !j.Detached:
	case !m.Reads:
		delete(j.readers, r.id)
	case !n.mesh.CallerAt(r.id).MayUse(j.BelongsTo):
	case n.remotes[r.id] != nil: // ignore it if the link has ended
		if j.readers == nil {
			j.readers = map[string]bool{}
		}
		j.readers[r.id] = true
	}
}

// output writes a worker's line to its log file, under its current task, and sends it to the job's
// drivers.
func (w *worker) output(stderr bool, line []byte) {
	n := w.n
	w.talks.Store(true)
	var task raygo.TaskID
	var function string
	var source output.Worker
	n.turn(func() {
		if task, function, _ = n.core.RunsNow(w.id); task != w.printer {
			w.printer = task
			n.step(&msg.Printed{Worker: w.id})
		}
		source = w.source()
		l := ipc.Log{Function: function, Peer: n.id, PID: source.PID, Stderr: stderr, Lines: []string{string(line)}}
		switch {
		case !w.job.Logs:
		case w.job.owner() != "":
			n.logTo(w.job.owner(), w.job.id, &l)
		default:
			w.job.logToDrivers(&l)
		}
	})
	if err := n.logs.Write(source, task, function, line); err != nil {
		n.log.Warn("keep a worker's output", "worker", w.id, "err", err)
	}
}

// keepStack puts the stack of a task's panic where the task's output is.
func (w *worker) keepStack(r *ipc.Result) {
	for i := range r.Outcomes {
		v := &r.Outcomes[i].Value
		var f raygo.Failure
		if v.Kind != ipc.ValueFailed || v.Code != raygo.CodeApp || ipc.Unmarshal(v.Bytes, &f) != nil || f.Stack == "" {
			continue
		}
		for line := range strings.Lines(f.Message + "\n" + f.Stack) {
			if err := w.n.logs.Write(w.source(), r.Task, "", []byte(strings.TrimSuffix(line, "\n"))); err != nil {
				w.n.log.Warn("keep a task's stack", "worker", w.id, "err", err)
				return
			}
		}
	}
}

// source names the worker as a writer of output. The loop is held, or the process has started.
func (w *worker) source() output.Worker {
	s := output.Worker{ID: w.id, Job: w.job.id, Identity: w.job.BelongsTo}
	if w.process != nil {
		s.PID = w.process.PID()
	}
	return s
}
