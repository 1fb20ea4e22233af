package replica

import (
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Kind says what a Message is for.
type Kind uint8

// The kinds of message. The numbers are part of the wire format.
const (
	Raft       Kind = iota // one of raft's own
	Piece                  // a piece of a snapshot
	NextPiece              // asks for the piece at Offset
	Probe                  // the sender does not lead, and asks whether it is still a member
	Dismissed              // the receiver is no longer a member
	Unknown                // the sender does not have the log
	Ended                  // the job is over
	Unwritable             // the sender cannot store the log: see failedwrites.go
)

// Message is what two members of one log say to each other. From and To are members' numbers. The
// fields from Type to Hint are those of raftpb.Message.
type Message struct {
	Kind    Kind    `cbor:"1,keyasint,omitempty"`
	From    uint64  `cbor:"2,keyasint,omitempty"`
	To      uint64  `cbor:"3,keyasint,omitempty"`
	Type    int32   `cbor:"4,keyasint,omitempty"`
	Term    uint64  `cbor:"5,keyasint,omitempty"`
	LogTerm uint64  `cbor:"6,keyasint,omitempty"`
	Index   uint64  `cbor:"7,keyasint,omitempty"`
	Commit  uint64  `cbor:"8,keyasint,omitempty"`
	Entries []Entry `cbor:"9,keyasint,omitempty"`
	Reject  bool    `cbor:"10,keyasint,omitempty"`
	Hint    uint64  `cbor:"11,keyasint,omitempty"`

	// Invites says that a receiver without the log may make one: see Join.
	Invites bool `cbor:"12,keyasint,omitempty"`

	// These carry a snapshot in pieces. Snapshot.State is the piece that begins at Offset, and Size
	// is the length of the whole state.
	Snapshot *Snapshot `cbor:"13,keyasint,omitempty"`
	Offset   uint64    `cbor:"14,keyasint,omitempty"`
	Size     uint64    `cbor:"15,keyasint,omitempty"`

	// Damaged belongs to Unknown. It says that the sender's copy was damaged, so the job need not be over.
	Damaged bool `cbor:"16,keyasint,omitempty"`
	// Closed belongs to Unknown too. It says that the sender has closed its copy, since the job has ended or moved on.
	Closed bool `cbor:"30,keyasint,omitempty"`
}

// Refusal is the answer of a peer that does not have the log, or nil if none is due.
func (m *Message) Refusal() *Message {
	if m.Kind >= Dismissed {
		return nil
	}
	return &Message{Kind: Unknown, From: m.To, To: m.From}
}

// Entry is one entry of raft's log: a batch of the job's entries, or a change of members.
type Entry struct {
	Term   uint64 `cbor:"1,keyasint"`
	Index  uint64 `cbor:"2,keyasint"`
	Change bool   `cbor:"3,keyasint,omitempty"`
	Data   []byte `cbor:"4,keyasint,omitempty"`
}

// Member is a peer that keeps the log.
type Member struct {
	ID    uint64 `cbor:"1,keyasint"`
	Peer  string `cbor:"2,keyasint"`
	Voter bool   `cbor:"3,keyasint,omitempty"`
}

// Snapshot stands for all entries up to Index.
type Snapshot struct {
	Index   uint64   `cbor:"1,keyasint"`
	Term    uint64   `cbor:"2,keyasint"`
	Members []Member `cbor:"3,keyasint"`
	// LastID is the highest number that a member has ever had.
	LastID uint64 `cbor:"4,keyasint"`
	State  []byte `cbor:"5,keyasint,omitempty"`
}

// Record is one write to disk. A record with a Snapshot replaces all records before it.
type Record struct {
	// ID is the number of the member that writes the record.
	ID uint64 `cbor:"1,keyasint"`

	Term     uint64    `cbor:"2,keyasint,omitempty"`
	Vote     uint64    `cbor:"3,keyasint,omitempty"`
	Commit   uint64    `cbor:"4,keyasint,omitempty"`
	Snapshot *Snapshot `cbor:"5,keyasint,omitempty"`
	Entries  []Entry   `cbor:"6,keyasint,omitempty"`

	// Sync says that the record must outlive a loss of power, as must every record with a Snapshot.
	// Sync and Doubt say how to write the record, and are no part of it.
	Sync bool `cbor:"-"`

	// Doubt says that the log may still lack entries that it has acknowledged. Call
	// Log.MayLackEntries after the next Restore too.
	Doubt bool `cbor:"-"`
}

func fromRaft(m *pb.Message) *Message {
	return &Message{
		Type: int32(m.GetType()), Term: m.GetTerm(), LogTerm: m.GetLogTerm(), Index: m.GetIndex(),
		Commit: m.GetCommit(), Entries: plainEntries(m.GetEntries()), Reject: m.GetReject(), Hint: m.GetRejectHint(),
	}
}

func (m Message) raft() *pb.Message {
	return &pb.Message{
		Type: new(pb.MessageType(m.Type)), From: &m.From, To: &m.To, Term: &m.Term, LogTerm: &m.LogTerm,
		Index: &m.Index, Commit: &m.Commit, Entries: raftEntries(m.Entries), Reject: &m.Reject, RejectHint: &m.Hint,
	}
}

func plainEntries(in []*pb.Entry) (out []Entry) {
	for _, e := range in {
		out = append(out, Entry{Term: e.GetTerm(), Index: e.GetIndex(), Change: isChange(e), Data: e.GetData()})
	}
	return out
}

func raftEntries(in []Entry) (out []*pb.Entry) {
	for _, e := range in {
		r := &pb.Entry{Term: &e.Term, Index: &e.Index, Data: e.Data}
		if e.Change {
			r.Type = new(pb.EntryConfChange)
		}
		out = append(out, r)
	}
	return out
}

func isChange(e *pb.Entry) bool { return e.GetType() == pb.EntryConfChange }

// raft describes a snapshot to raft, which never sees its state.
func (s *Snapshot) raft() *pb.Snapshot {
	conf := &pb.ConfState{AutoLeave: new(false)}
	for _, m := range s.Members {
		if m.Voter {
			conf.Voters = append(conf.Voters, m.ID)
		} else {
			conf.Learners = append(conf.Learners, m.ID)
		}
	}
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: new(s.Index), Term: new(s.Term), ConfState: conf}}
}

// A batch, and a snapshot's state, is the job's entries followed by marks and the marks' length. A
// mark is its session, its number, the length of the peer's name, and that name.
const (
	lengthSize = 4
	markSize   = 8 + 8 + lengthSize
	// continued ends each piece of a large batch but the last.
	continued = "\xff\xff\xff\xff"
	// endOfLog is the data of the entry that ends the log. A batch is always longer.
	endOfLog = "end"
)

var errBatch = errors.New("a batch is cut short")

// seal appends marks to entries.
func seal(entries []byte, marks map[string]AppliedSeq) []byte {
	le, b := binary.LittleEndian, entries
	for _, peer := range slices.Sorted(maps.Keys(marks)) {
		b = le.AppendUint64(le.AppendUint64(b, marks[peer].Session), marks[peer].N)
		b = append(le.AppendUint32(b, uint32(len(peer))), peer...)
	}
	return le.AppendUint32(b, uint32(len(b)-len(entries)))
}

// unseal returns the entries of a batch and adds its marks to marks.
func unseal(b []byte, marks map[string]AppliedSeq) ([]byte, error) {
	le, end := binary.LittleEndian, len(b)-lengthSize
	if end < 0 || uint64(le.Uint32(b[end:])) > uint64(end) {
		return nil, errBatch
	}
	start := end - int(le.Uint32(b[end:]))
	for rest := b[start:end]; len(rest) > 0; {
		if len(rest) < markSize || uint64(le.Uint32(rest[16:])) > uint64(len(rest)-markSize) {
			return nil, errBatch
		}
		size := markSize + int(le.Uint32(rest[16:]))
		marks[string(rest[markSize:size])] = AppliedSeq{Session: le.Uint64(rest), N: le.Uint64(rest[8:])}
		rest = rest[size:]
	}
	return b[:start:start], nil
}
