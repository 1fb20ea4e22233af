package replica

import (
	"bytes"
	"slices"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Raft's output is carried out in the order that it requires: entries are stored, then messages are
// sent, then committed entries are applied.

// Written says that the last record is stored.
func (l *Log) Written() {
	l.written = l.writing != nil
	l.writeFails, l.hang = false, hang{}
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
			l.owner, l.review = owner{term: e.GetTerm(), last: l.applied, marks: map[string]AppliedSeq{}}, true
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

// applyPiece applies a batch when its last piece is committed.
func (l *Log) applyPiece(data []byte) {
	var batch []byte
	batch, l.partial = addPiece(l.partial, data)
	if batch != nil {
		l.apply(batch)
	}
}

// addPiece adds the data of an entry to the pieces before it. It returns a whole batch, or else the pieces so far. An
// empty entry begins a new term, so the rest of an unfinished batch will never come.
func addPiece(before, data []byte) (batch, partial []byte) {
	piece, more := bytes.CutSuffix(data, []byte(continued))
	switch {
	case len(data) == 0:
		return nil, nil
	case more:
		return nil, append(before, piece...)
	case before != nil:
		return append(before, piece...), nil
	}
	return piece, nil
}

// Unapplied calls apply with each whole batch that this copy has and its host has not been given. The log stays as it
// is. An owner has none.
func (l *Log) Unapplied(apply func(entries []byte) error) {
	if l.term != 0 {
		return
	}
	l.guarded(func() {
		partial := slices.Clip(l.partial)
		for _, e := range l.store.between(l.applied, l.store.last()) {
			if isChange(e) {
				continue
			}
			var batch []byte
			batch, partial = addPiece(partial, e.GetData())
			if batch != nil {
				entries, err := unseal(batch, map[string]AppliedSeq{})
				must(err)
				must(apply(entries))
			}
		}
	})
}

// apply gives the host the entries of a whole batch, and notes the marks in it.
func (l *Log) apply(batch []byte) {
	entries, err := unseal(batch, l.heard)
	must(err)
	must(l.host.Apply(entries))
}
