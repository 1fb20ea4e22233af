package conns

import (
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/plaintext"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/remotes"
)

// The Proc of a driver is a jobs.Driver. The loop is held for all of this file.

// WantsOutput reports whether the process shows what tasks print.
func (p *Proc) WantsOutput() bool { return p.hello.LogToDriver || p.guest != nil }

// Backlog is how many bytes wait for the process to read them.
func (p *Proc) Backlog() int { return p.conn.Backlog() }

// Show sends lines of output. If the process is far behind, they are dropped and counted.
func (p *Proc) Show(l *ipc.Log) {
	if p.guest != nil && !p.guestSees(l) {
		return
	}
	if p.joined && !p.parent.Script.isFor(p, l) {
		return
	}
	l = withPlainNames(l)
	if p.conn.Backlog() < softBacklog {
		p.tellUnshown()
		p.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeLog, l) })
		return
	}
	if l.Summary != "" {
		p.summary = l
	} else {
		p.table.LinesDropped.Add(float64(len(l.Lines)))
		p.unshown += len(l.Lines)
	}
	p.table.late[p] = struct{}{}
	p.table.Loop.CatchUpIn(loop.CatchUpPeriod)
}

// withPlainNames returns a copy of a Log without control characters in what raygo itself says, which quotes users'
// names. What tasks have printed stays as it is.
func withPlainNames(l *ipc.Log) *ipc.Log {
	plain := *l
	plain.Function, plain.Actor = plaintext.Of(l.Function), plaintext.Of(l.Actor)
	plain.Summary = plaintext.Of(l.Summary)
	if l.Warning || l.Hint {
		plain.Lines = slices.Clone(l.Lines)
		for i, line := range l.Lines {
			plain.Lines[i] = plaintext.Of(line)
		}
	}
	return &plain
}

// tellUnshown tells a driver how many lines it has missed, if any, and sends it the summary that it has missed.
func (p *Proc) tellUnshown() {
	if l := p.summary; l != nil {
		p.summary = nil
		p.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeLog, l) })
	}
	if p.unshown > 0 {
		l := remotes.DroppedLines(p.table.Self.ID, p.job.ID, p.unshown)
		p.unshown = 0
		p.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeLog, l) })
	}
}

// Dismiss tells the process that its job is over at this peer.
func (p *Proc) Dismiss(why *model.Failure) {
	p.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeRefused, why) })
}

// ForgetObjects drops the process's pins and drafts, which go with the arena of its job.
func (p *Proc) ForgetObjects() {
	p.pins, p.allocs = map[model.ObjectID]int{}, map[model.ObjectID]allocation{}
}
