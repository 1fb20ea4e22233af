package gateway

import "github.com/raygo/raygo/internal/ipc"

// readable returns what the session's job can read of a value's bytes. A Go program older than 0.5.0 gets only
// the CBOR of a pair: see ipc.SplitPair.
func (s *session) readable(f ipc.Format, b []byte) []byte {
	if s.welcome.Pairs == ipc.PairsUnread {
		b, _ = ipc.SplitPair(f, b)
	}
	return b
}

// narrow is readable for a value of the session from, which may be stored.
func (s *session) narrow(from *session, v *value) {
	switch {
	case v.Kind == ipc.ValueInline:
		v.Bytes = s.readable(v.Format, v.Bytes)
	case v.Kind == ipc.ValueStored && s.welcome.Pairs == ipc.PairsUnread:
		var head [ipc.PairHead]byte
		file, offset := from.place(v.Offset)
		n, _ := file.ReadAt(head[:], offset) // If this fails, so does the copy.
		if size, isPair := ipc.ParsePairHead(v.Format, head[:n], v.Size); isPair {
			v.Offset, v.Size = v.Offset+ipc.PairHead, size
		}
	}
}
