package replica

import (
	"bytes"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft's output is carried out in the order that it requires: entries are stored, then messages are
// sent, then committed entries are applied.

// Written says that the last record is stored.
func (l *Log) Written() {
	l.written = l.writing != nil
	l.writeFails = false
}

// drain carries out what raft has ready: store, then send, then apply. It reports false if the log
// is closed or waits for the disk.
func (l *Log) drain() bool {
	for l.err == nil {
		if l.writing == nil {
			if !l.node.HasReady() {
				return true
			}
			l.writing = new(l.node.Ready())
			l.written = l.write(l.writing)
		}
		if !l.written {
			break
		}
		rd := l.writing
		l.writing = nil
		for _, m := range rd.Messages {
			// A change of members is told at once, and so is all that a new member needs.
			steady := l.term != 0 && l.applied >= l.changeAt && m.GetCommit() > l.changeAt && l.isVoter(m.GetTo())
			if !steady || !l.news.keep(m, l.now) {
				l.sendRaft(m)
			}
		}
		for _, e := range rd.CommittedEntries {
			l.commit(e)
		}
		l.node.Advance(*rd)
		l.review = l.review || rd.SoftState != nil
	}
	return false
}

// commit applies a committed entry.
func (l *Log) commit(e *pb.Entry) {
	if l.err != nil {
		return
	}
	l.applied = e.GetIndex()
	l.store.grown += len(e.GetData()) + entryOverhead
	switch {
	case isChange(e):
		l.changeMembers(e)
	case string(e.GetData()) == endOfLog:
		l.close(ErrEnded)
	case len(e.GetData()) == 0: // a leader's first entry
		l.partial = nil
		if s := l.node.BasicStatus(); s.RaftState == raft.StateLeader && s.GetTerm() == e.GetTerm() {
			l.owner, l.review = owner{term: e.GetTerm(), last: l.applied, marks: map[string]Mark{}}, true
			l.host.Lead()
		}
	case l.term == 0:
		l.applyPiece(e.GetData())
	default:
		f := l.flights[0]
		l.flights[0], l.flights = flight{}, l.flights[1:]
		l.pending -= f.bytes
		for _, release := range f.held {
			release()
		}
	}
	if l.draft != nil && l.draft.Index == l.applied {
		l.compact(l.draft.State)
	}
}

// applyPiece applies a batch when its last piece is committed. An empty piece begins a new term, so
// the rest of an unfinished batch will never come.
func (l *Log) applyPiece(data []byte) {
	piece, more := bytes.CutSuffix(data, []byte(continued))
	if more || l.partial != nil {
		piece = append(l.partial, piece...)
	}
	l.partial = nil
	if more {
		l.partial = piece
	} else if len(data) > 0 {
		l.apply(piece)
	}
}

// apply gives the host the entries of a whole batch, and notes the marks in it.
func (l *Log) apply(batch []byte) {
	entries, err := unseal(batch, l.heard)
	must(err)
	must(l.host.Apply(entries))
}
