package swarm

import (
	"fmt"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/raygo/raygo/objects"
)

// packingShare says that at most one part in so many of a stream's time goes into compression.
const packingShare = 5

// packing decides which blocks of an upload are compressed. A slow link leaves time for all of them. On a fast one,
// compression would take longer than the bytes that it saves, so most blocks go as they are.
type packing struct {
	// credit is the time that may be spent, as of at. cost is what the last block took.
	credit, cost time.Duration
	at           time.Time
}

// isAffordable reports whether the next block may be compressed. Credit is saved for a few blocks, since
// requests come in bursts.
func (p *packing) isAffordable(now time.Time) bool {
	const burst = 3
	p.credit = min(p.credit+now.Sub(p.at)/packingShare, burst*p.cost)
	p.at = now
	return p.credit >= 0
}

// spend counts the compression of a block. Any time beyond mostCost was spent waiting for a CPU, which
// says nothing about the link.
func (p *packing) spend(cost time.Duration) {
	const mostCost = 20 * time.Millisecond
	cost = min(cost, mostCost)
	if p.cost == 0 { // The first blocks go before anything is known of the link.
		p.credit = 2 * cost
	}
	p.credit, p.cost = p.credit-cost, cost
}

// codec compresses blocks. Its coders are pooled, so that an idle peer gives their memory back.
type codec struct{ encoders, decoders sync.Pool }

// compress replaces a block with its compressed form, if that is shorter, and returns the new length.
func (c *codec) compress(block []byte) int {
	encoder, ok := c.encoders.Get().(*zstd.Encoder)
	if !ok { // only invalid options are an error
		encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithWindowSize(objects.BlockSize), zstd.WithEncoderCRC(false))
	}
	defer c.encoders.Put(encoder)
	scratch := takeBlock()
	defer giveBlock(scratch)
	packed := encoder.EncodeAll(block, scratch[:0])
	if len(packed) >= len(block) {
		return len(block)
	}
	return copy(block, packed)
}

// decompress undoes compress for the first n bytes of a buffer, and returns the block.
func (c *codec) decompress(buffer *[objects.BlockSize]byte, n int) ([]byte, error) {
	decoder, ok := c.decoders.Get().(*zstd.Decoder)
	if !ok {
		decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(objects.BlockSize))
	}
	defer c.decoders.Put(decoder)
	scratch := takeBlock()
	defer giveBlock(scratch)
	copy(scratch[:], buffer[:n])
	block, err := decoder.DecodeAll(scratch[:n], buffer[:0])
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errBad, err)
	}
	return block, nil
}
