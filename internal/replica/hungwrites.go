package replica

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A leader whose disk hangs still answers pings, so its followers would wait for it for ever. It therefore
// asks one of them to start an election. That is always safe in raft, and needs no write of its own.
// A follower treats a hung write as a failing one, so a spare peer takes its place (failedwrites.go).
const (
	// A write counts as hung after hungChecks checks, hangCheckEvery apart. A failing write is reported
	// sooner than that. Checks are counted so that a frozen process does not blame its disk.
	hangCheckEvery = 10 * time.Second
	hungChecks     = 4
)

type hang struct {
	checkAt time.Time
	checks  int
}

// watchWrite is called while a record is being stored.
func (l *Log) watchWrite() {
	hasReturnedError := l.writeFails && l.hang.checks <= hungChecks
	if l.err != nil || hasReturnedError {
		l.hang = hang{}
		return
	}
	if l.now.Before(l.hang.checkAt) {
		return
	}
	l.hang = hang{checkAt: l.now.Add(hangCheckEvery), checks: l.hang.checks + 1}
	if l.hang.checks <= hungChecks {
		return
	}
	l.WriteFails()
	if l.term != 0 {
		l.askForElection()
	}
}

// askForElection picks the follower with the longest log, if the followers are a majority by themselves.
func (l *Log) askForElection() {
	status := l.node.Status()
	var successor uint64
	healthy := 0
	for _, m := range l.members {
		if m.Voter && m.ID != l.id && l.health(m.ID) == Up {
			healthy++
			if status.Progress[m.ID].Match >= max(status.GetCommit(), status.Progress[successor].Match) {
				successor = m.ID
			}
		}
	}
	if successor != 0 && 2*healthy > l.voters() {
		l.send(successor, &Message{Kind: Raft, Type: int32(pb.MsgTimeoutNow), Term: l.term})
	}
}
