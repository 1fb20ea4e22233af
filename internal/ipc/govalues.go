package ipc

import (
	"encoding/binary"
	"slices"
)

// Since 0.5.0, Go programs have an encoding of their own, FormatGo. Python and older Go programs read only CBOR.
// Where one of them may get a value, it is written as CBOR. If CBOR would lose a part, the value is a pair, in
// FormatCBOR:
//
//	a CBOR tag of 64 bits: pairMark, and the length of the CBOR · the CBOR · the same value in FormatGo
//
// Python ignores the tag and what follows the CBOR. For an older Go program, the peer cuts both off when it
// copies the value into that program's job.

// PairHead is the length of a pair's tag.
const PairHead = 9

const (
	cborTag64    = 0xdb
	pairMark     = 'g'<<8 | 'o'
	pairSizeBits = 48
)

// AppendPairHead begins a pair whose CBOR has size bytes.
func AppendPairHead(b []byte, size int) []byte {
	return binary.BigEndian.AppendUint64(append(b, cborTag64), pairMark<<pairSizeBits|uint64(size))
}

// ParsePairHead reports whether a value of size bytes that begins with head is a pair, and the size of its CBOR.
func ParsePairHead(f Format, head []byte, size uint64) (cborSize uint64, isPair bool) {
	if f != FormatCBOR || len(head) < PairHead || head[0] != cborTag64 {
		return 0, false
	}
	tag := binary.BigEndian.Uint64(head[1:])
	cborSize = tag & (1<<pairSizeBits - 1)
	return cborSize, tag>>pairSizeBits == pairMark && PairHead+cborSize < size
}

// SplitPair returns the two halves of a pair. For any other value it returns b and nil.
func SplitPair(f Format, b []byte) (inCBOR, inGo []byte) {
	size, isPair := ParsePairHead(f, b, uint64(len(b)))
	if !isPair {
		return b, nil
	}
	return b[PairHead:][:size], b[PairHead+size:]
}

// PairsSetting is in the Hello.Env of a Go driver that reads pairs and FormatGo. A stored job of a release before
// 0.5.0 lacks it.
const PairsSetting = "RAYGO_GO_VALUES=1"

// Pairs says whether a job's programs read pairs.
type Pairs uint8

// The values of Pairs.
const (
	PairsRead Pairs = iota + 1
	PairsUnread
)

// PairsOf tells that from the Functions and the Env of the Hello that began a job.
func PairsOf(functions map[string]string, env []string) Pairs {
	if len(functions) == 0 || slices.Contains(env, PairsSetting) {
		return PairsRead
	}
	return PairsUnread
}
