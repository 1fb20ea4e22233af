package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/output"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// logBatch is how many bytes of output are sent to another peer at once.
const logBatch = 64 << 10

// droppedLines stands in the place of lines that a driver does not get.
func (j *job) droppedLines(count int) *ipc.Log {
	return &ipc.Log{Peer: j.n.id, Warning: true, Lines: []string{fmt.Sprintf(
		"%d lines of output are not shown, since tasks wrote faster than this program read: see raygo logs %s",
		count, j.id)}}
}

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
		for i := range logs {
			n.metrics.logsDropped.Add(float64(len(logs[i].log.Lines)))
			if r.unshown == nil {
				r.unshown = map[raygo.JobID]int{}
			}
			r.unshown[logs[i].job] += len(logs[i].log.Lines)
		}
		maps.DeleteFunc(r.unshown, func(id raygo.JobID, _ int) bool { return n.jobs[id] == nil })
		return
	}
	for id, count := range r.unshown {
		if j := n.jobs[id]; j != nil {
			logs = slices.Insert(logs, 0, jobLog{id, *j.droppedLines(count)})
		}
	}
	r.unshown = nil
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
			j.pauseIfBehind(r.id)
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
			p.tellUnshown()
			p.send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeLog, l) })
		default:
			j.n.metrics.logsDropped.Add(float64(len(l.Lines)))
			p.unshown += len(l.Lines)
			j.n.late[p] = struct{}{}
			j.n.lookLate(latePeriod)
		}
	}
	if j.owner() == "" {
		for peer := range j.readers {
			j.n.logTo(peer, j.id, l)
		}
	}
}

// tellUnshown tells a driver how many lines it has missed, if any. The loop is held.
func (p *proc) tellUnshown() {
	if p.unshown > 0 {
		l := p.job.droppedLines(p.unshown)
		p.unshown = 0
		p.send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeLog, l) })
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
	var queued int
	text := output.Text(line)
	n.turn(func() {
		if task, function, _ = n.core.RunsNow(w.id); task != w.printer {
			w.printer = task
			n.step(&msg.Printed{Worker: w.id})
		}
		source = w.source()
		l := ipc.Log{Function: function, Peer: n.id, PID: source.PID, Stderr: stderr, Lines: []string{text}}
		switch {
		case !w.job.Logs:
		case w.job.owner() != "":
			n.logTo(w.job.owner(), w.job.id, &l)
		default:
			w.job.logToDrivers(&l)
		}
		queued = w.job.outputQueued()
	})
	if err := n.logs.Write(source, task, function, line); err != nil {
		n.log.Warn("keep a worker's output", "worker", w.id, "err", err)
	}
	w.waitForReader(queued)
}

// beforeResult drains a worker's pipes before its result is handled. If the worker writes output,
// it steps the pending events first. Otherwise lines could be attributed to the wrong task.
func (p *proc) beforeResult() {
	switch w := p.self; {
	case w == nil:
	case w.talks.Load():
		p.batch.do(p.n)
		p.drainOutput(1)
	default:
		p.undrained = true // once for the whole batch
	}
}

// drainOutput passes on what a worker has written. A line without an end goes too, unless another
// task follows, which may be in the middle of it. coming counts results that are not in the batch yet.
func (p *proc) drainOutput(coming int) {
	w := p.self
	p.undrained = false
	w.process.DrainOutput()
	if !w.process.InLine() {
		return
	}
	p.n.mu.Lock()
	idle := p.n.core.QueuedAt(w.id) <= len(p.batch.results)+coming
	p.n.mu.Unlock()
	if idle {
		w.process.EndLines()
	}
}

// keepStack puts the stack of a task's panic where the task's output is.
func (w *worker) keepStack(r *ipc.Result) {
	if w.script.Load() != nil { // it has printed its own error
		return
	}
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
	s := output.Worker{ID: w.id, Job: w.job.id, Identity: w.job.BelongsTo, Script: w.script.Load() != nil}
	if w.process != nil {
		s.PID = w.process.PID()
	}
	return s
}
