package node

import (
	"strings"

	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/sdk/ipc"
)

// endsAs records how a job ends. The first reason wins, because later ones follow from it. The loop
// is held.
func (j *job) endsAs(state, reason string) {
	if j.end == nil {
		j.end = &ipc.Goodbye{State: state, Reason: reason}
	}
}

// farewell handles a driver's Goodbye.
func (p *proc) farewell(b []byte) error {
	var g ipc.Goodbye
	if err := ipc.Unmarshal(b, &g); err != nil {
		return err
	}
	switch g.State {
	case ipc.JobFinished, ipc.JobFailed, ipc.JobStopped:
	default:
		return p.bad("a goodbye of a job that is %.20q", g.State)
	}
	if len(g.Reason) > ipc.MaxReason {
		g.Reason = strings.ToValidUTF8(g.Reason[:ipc.MaxReason], "")
	}
	p.goodbye = &g
	return nil
}

// driverEnded records how a job ends when its driver disconnects. A detached job keeps running.
func (p *proc) driverEnded() {
	p.n.mu.Lock()
	defer p.n.mu.Unlock()
	j := p.job
	switch g := p.goodbye; {
	case j == nil || j.Detached || p.n.stopped:
	case g != nil:
		j.endsAs(g.State, g.Reason)
	default:
		j.endsAs(ipc.JobFailed, "the connection to its driver ended without a goodbye: "+
			"the process was killed, crashed, or ended without closing its session")
	}
}

// howEnded returns the final state of a job that has stopped running. The loop is held.
func (j *job) howEnded() *ipc.Goodbye {
	if j.n.stopped {
		j.endsAs(ipc.JobStopped, history.PeerStopped)
	}
	j.endsAs(ipc.JobFinished, "")
	return j.end
}
