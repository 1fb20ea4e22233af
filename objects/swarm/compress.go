package swarm

import (
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/raygo/raygo/objects"
)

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
