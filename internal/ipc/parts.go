package ipc

import (
	"fmt"
	"math"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

const (
	// MaxJoined bounds the bytes of a payload that is sent in parts. It is above what the small values of one
	// job can add up to in one call.
	MaxJoined = min(2<<30, math.MaxInt/2) // on a 32-bit machine, a sum of sizes must still fit
	// partSize is the payload of a Part. A reader's buffer keeps its size for such frames.
	partSize = maxKeptBuffer / 2
)

// endInParts is End for a payload of any size. If that is too long for a frame, Part frames get all but its end.
func endInParts(b []byte, at int) []byte {
	if len(b)-at-4 <= MaxFrame {
		return End(b, at)
	}
	t, start, end := Type(b[at+4]), at+headerLen, len(b)
	parts := (end - start - 1) / partSize
	b = append(b, make([]byte, parts*headerLen)...)
	for i := parts; i >= 0; i-- { // From the back, so that a piece has moved before it is overwritten.
		piece := b[start+i*partSize : min(start+(i+1)*partSize, end)]
		frameAt := at + i*(headerLen+partSize)
		frameEnd := frameAt + headerLen + copy(b[frameAt+headerLen:], piece)
		b[frameAt+4] = byte(t)
		End(b[:frameEnd], frameAt)
		t = TypePart
	}
	return b
}

// Size is the length of the result's outcomes in its frame.
func (r *Result) Size() (size int) {
	for i := range r.Outcomes {
		o := &r.Outcomes[i]
		size += 4 + o.Value.size() + 4 + len(o.Nested)*len(model.ObjectID{})
	}
	return size
}

// joiner puts a payload together from its Part frames and the frame that follows them.
type joiner struct {
	parts [][]byte
	size  int
}

// add keeps a copy of the payload of a Part.
func (j *joiner) add(part []byte) error {
	j.size += max(len(part), partSize) // Short parts count in full, which bounds their number too.
	if j.size > MaxJoined {
		return fmt.Errorf("%w: parts of more than %d bytes", ErrFrame, MaxJoined)
	}
	j.parts = append(j.parts, slices.Clone(part))
	return nil
}

// finish returns the whole payload that ends with last.
func (j *joiner) finish(last []byte) []byte {
	if j.parts == nil {
		return last
	}
	whole := slices.Concat(append(j.parts, last)...)
	*j = joiner{}
	return whole
}
