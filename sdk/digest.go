package raygo

import (
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// itemDigest covers the items that a generator has yielded so far: see internal/ipc/digest.go.
type itemDigest struct {
	sum     keyHash
	encoder govalue.Encoder
	scratch []byte
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// newItemDigest returns nil if the items of the task are not to be compared.
func newItemDigest(r *running) *itemDigest {
	opts := &r.class.class.Options
	if opts.FixedYields || slices.Contains(opts.RetryOn, ipc.ChangedItems) {
		return nil
	}
	return &itemDigest{encoder: govalue.Encoder{Host: new(encoder)}}
}

// value returns what a Yield carries. It is 0 for a nil digest.
func (d *itemDigest) value() uint64 {
	if d == nil {
		return 0
	}
	return uint64(d.sum) | 1
}

// add takes the next item, which is at p. canonical is its canonical form if that is at hand, and otherwise nil.
func (d *itemDigest) add(c *codec, p unsafe.Pointer, canonical []byte) (err error) {
	switch {
	case d == nil:
		return nil
	case c.isRaw(p):
		canonical = c.rawBytes(p)
	case canonical != nil:
	case c.fast != reflect.Invalid:
		d.scratch = appendFast(d.scratch[:0], c.fast, p)
		canonical = d.scratch
	default:
		d.scratch, err = d.encoder.AppendCanonical(d.scratch[:0], c.plan, p)
		canonical = d.scratch
	}
	if err != nil {
		return fmt.Errorf("the result cannot be sent: %w", err)
	}
	d.sum.addWord(uint64(len(canonical))<<32 ^ uint64(crc32.Checksum(canonical, castagnoli)))
	return nil
}
