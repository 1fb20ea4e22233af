package objects

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/ipfs/go-cid"
)

// MaxBlocks bounds a manifest: objects up to 1 TiB.
const MaxBlocks = 1 << 20

// Manifest lists the blocks of an object: all of BlockSize bytes but the last.
// A manifest of one block or none stands for the raw bytes themselves and has
// no encoding.
//
// It is encoded as dag-cbor, {"size": uint, "blocks": [link, …]}, in its only
// deterministic form.
type Manifest struct {
	Size    uint64
	Digests [][sha256.Size]byte // sha2-256 of each block
}

// The parts of an encoded manifest that never change.
const (
	manifestSize   = "\xa2\x64size"
	manifestBlocks = "\x66blocks"
	// A link: tag 42, byte string of 37 bytes, identity prefix, CIDv1, raw, sha2-256 of 32 bytes.
	linkHead = "\xd8\x2a\x58\x25\x00\x01\x55\x12\x20"
	linkLen  = len(linkHead) + sha256.Size
)

// blocksOf returns how many blocks an object of that size has. An empty object has one.
func blocksOf(size uint64) int {
	return max(1, int((size+BlockSize-1)/BlockSize))
}

func (m *Manifest) blockLen(i int) int {
	return int(min(BlockSize, m.Size-uint64(i)*BlockSize))
}

// CID is the object's name.
func (m Manifest) CID() cid.Cid {
	if len(m.Digests) == 1 {
		return digestCID(cid.Raw, m.Digests[0])
	}
	return digestCID(cid.DagCBOR, sha256.Sum256(m.Encode()))
}

// VerifyBlock reports whether b is block i: ErrCorrupt if it is not.
func (m Manifest) VerifyBlock(i int, b []byte) error {
	if i < 0 || i >= len(m.Digests) {
		return fmt.Errorf("block %d of %d: %w", i, len(m.Digests), ErrNotFound)
	}
	if len(b) != m.blockLen(i) || sha256.Sum256(b) != m.Digests[i] {
		return fmt.Errorf("block %d: %w", i, ErrCorrupt)
	}
	return nil
}

// Encode is the manifest in dag-cbor.
func (m Manifest) Encode() []byte {
	b := make([]byte, 0, len(manifestSize)+9+len(manifestBlocks)+9+len(m.Digests)*linkLen)
	b = append(b, manifestSize...)
	b = appendHead(b, 0, m.Size)
	b = append(b, manifestBlocks...)
	b = appendHead(b, 4, uint64(len(m.Digests)))
	for _, d := range m.Digests {
		b = append(b, linkHead...)
		b = append(b, d[:]...)
	}
	return b
}

// appendHead writes a CBOR head in its shortest form.
func appendHead(b []byte, major byte, v uint64) []byte {
	major <<= 5
	switch {
	case v < 24:
		return append(b, major|byte(v))
	case v < 1<<8:
		return append(b, major|24, byte(v))
	case v < 1<<16:
		return binary.BigEndian.AppendUint16(append(b, major|25), uint16(v))
	case v < 1<<32:
		return binary.BigEndian.AppendUint32(append(b, major|26), uint32(v))
	}
	return binary.BigEndian.AppendUint64(append(b, major|27), v)
}
