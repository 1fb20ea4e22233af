package conns

import (
	"bytes"
	"hash/maphash"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

const (
	// The fingerprint of a stored value covers only samples, so its cost does not grow with the size.
	sampleCount = 5
	sampleSize  = 1 << 10
	// compareStep is small enough for both sides of a comparison to stay in the CPU's cache.
	compareStep = 128 << 10
)

var (
	fingerprintSeed = maphash.MakeSeed()
	compareBuffers  = sync.Pool{New: func() any { return new([2][compareStep]byte) }}
)

// content is an encoded value above msg.SmallLimit. It is in inFrame, or else in the store as id.
type content struct {
	inFrame []byte
	id      model.ObjectID
	format  ipc.Format
	size    uint64
	// hasRefs says that its object counts refs inside it.
	hasRefs bool
}

// fingerprint is the same for equal values that came the same way. Values that differ may share one.
type fingerprint struct {
	format  ipc.Format
	hasRefs bool
	size    uint64
	hash    uint64
}

func (t *Table) fingerprintOf(c *content) fingerprint {
	hashed := c.inFrame
	if hashed == nil {
		buffers := compareBuffers.Get().(*[2][compareStep]byte)
		defer compareBuffers.Put(buffers)
		hashed = buffers[0][:sampleCount*sampleSize]
		for i := range uint64(sampleCount) { // A failed read only spoils the fingerprint.
			t.readAt(c.id, i*(c.size-sampleSize)/(sampleCount-1), hashed[i*sampleSize:][:sampleSize])
		}
	}
	return fingerprint{format: c.format, hasRefs: c.hasRefs, size: c.size, hash: maphash.Bytes(fingerprintSeed, hashed)}
}

// isEqual compares a value with an object of the same size. It reports false if either cannot be read.
func (t *Table) isEqual(c *content, other model.ObjectID) bool {
	buffers := compareBuffers.Get().(*[2][compareStep]byte)
	defer compareBuffers.Put(buffers)
	for at := uint64(0); at < c.size; at += compareStep {
		n := min(compareStep, c.size-at)
		ours, theirs := buffers[0][:n], buffers[1][:n]
		if c.inFrame != nil {
			ours = c.inFrame[at : at+n]
		} else if !t.readAt(c.id, at, ours) {
			return false
		}
		if !t.readAt(other, at, theirs) || !bytes.Equal(ours, theirs) {
			return false
		}
	}
	return true
}

// readAt fills b from a stored object, and reports whether it could.
func (t *Table) readAt(id model.ObjectID, offset uint64, b []byte) bool {
	n, err := t.Store.Read(t.Loop.Context(), id, int64(offset), b)
	return err == nil && n == len(b)
}
