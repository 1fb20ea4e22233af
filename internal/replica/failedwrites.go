package replica

import pb "go.etcd.io/raft/v3/raftpb"

// A member that cannot store a record waits, and acknowledges nothing. The others commit without a follower
// as long as they are a majority. But they are one copy short, so the follower tells its leader, which
// gives its place to a spare peer if there is one.

// WriteFails says that the last record could not be stored for some time, and is still being tried.
// Call it again now and then, since the leader may change.
func (l *Log) WriteFails() {
	if l.err != nil || l.writing == nil {
		return
	}
	l.writeFails = true
	l.send(l.leader(), &Message{Kind: Unwritable})
}

// noteUnwritable follows whether the sender of a message can store records.
func (l *Log) noteUnwritable(m *Message) {
	c := l.contacts[m.From]
	switch {
	case m.Kind == Raft:
		c.unwritable = false
	case m.Kind == Unwritable && !l.writeFails: // If the leader's writes fail too, they may share a disk.
		c.unwritable = true
		l.refused[c.peer] = true
		l.review = true
	}
}

// pilesUp reports whether a message should be dropped because it is repeated until it is answered, and raft
// would keep an answer to each while the write fails.
func (l *Log) pilesUp(m *Message) bool {
	t := pb.MessageType(m.Type)
	isReminder := t == pb.MsgHeartbeat && l.leader() == m.From
	return l.writeFails && (isReminder || t == pb.MsgPreVote)
}
