package swarm

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/raygo/raygo/objects"
)

// batchBytes is how many bytes of answers are collected for one write, while more are asked for.
const batchBytes = 128 << 10

// blockHead is the most that precedes the bytes of a block in its frame.
const blockHead = headLen + editionLen + indexLen

// outBuffer has room for a batch that is not full, and one more block.
type outBuffer [batchBytes + blockHead + objects.BlockSize]byte

// outPool has buffers whose first block begins at the second cache line of a page. Objects begin at pages, and
// some of AMD's CPUs copy at less than half their speed if the target lies up to 31 bytes further into its page
// than the source.
var outPool = sync.Pool{New: func() any {
	const cacheLine = 64
	padded := new(struct {
		_   [cacheLine - blockHead]byte
		buf outBuffer
	})
	return &padded.buf
}}

// sendBlock adds one block to the batch, unless it went elsewhere just now. The block is copied, so a
// slow reader keeps nothing in the store.
func (v *served) sendBlock(ctx context.Context, j *job, src source, i int) error {
	one := refusal{spans: []span{{uint32(i), 1}}}
	isUpload := j.flags.has(askUpload) && src.place == inPrograms && src.grain == byCID
	spread := !isUpload && v.s.spreads(src)
	answer := typeElsewhere
	written := 0 // bytes on the wire
	// Nobody is told when a peer gets a program of a single block, so that would cost more time than it saves.
	if blocks := byCID.blocks(src.size); isUpload && blocks > 1 && i < blocks {
		answer, one.peer = v.s.uploads.admit(src, i, v.from, j.flags, time.Now())
		if answer == typeBlock {
			defer func() { v.s.uploads.written(src, i, v.from, written, time.Now()) }()
		}
	} else if spread {
		one.peer = v.s.ledger.send(src.target, i, v.from, j.flags.has(askInsist), time.Now())
	}
	if one.peer != "" {
		v.s.countElsewhere()
		v.answer(j.id, answer, one.append)
		return nil
	}
	if v.batch == nil {
		if err := v.s.send.enter(ctx); err != nil {
			return err
		}
		v.batch = outPool.Get().(*outBuffer)[:0]
	}
	var n int
	var err error
	batch := appendFrame(v.batch, head{typ: typeBlock, grain: j.grain, id: j.id}, func(b []byte) []byte {
		b = binary.BigEndian.AppendUint32(src.appendEdition(b), uint32(i))
		n, err = v.blocks.read(ctx, src, i, b[len(b):cap(b)])
		return b[:len(b)+n]
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		v.refuse(j, one, err)
		return nil
	}
	if began := time.Now(); isUpload && v.packing.isAffordable(began) {
		start := len(batch) - n
		shorter := v.s.codec.compress(batch[start:])
		v.packing.spend(time.Since(began))
		if shorter < n {
			n = shorter
			batch = batch[:start+n]
			head{typ: typeCompressed, len: indexLen + n, id: j.id}.append(v.batch) // over the head of the Block
		}
	}
	v.s.noteServed(j.key.Object)
	v.batch = batch
	if len(batch) >= batchBytes {
		if err := v.flush(); err != nil {
			return err
		}
	}
	v.mu.Lock()
	v.refused = 0
	v.mu.Unlock()
	if spread {
		v.s.ledger.sent(src.target, i, v.from, time.Now())
	}
	written = n
	v.s.sent(v.from, n)
	return nil
}

// appendEdition begins the body of a Block or a Manifest.
func (src source) appendEdition(b []byte) []byte {
	if src.grain == byCID {
		return b
	}
	return binary.BigEndian.AppendUint64(b, src.edition)
}

// flush writes the batch.
func (v *served) flush() error {
	defer v.dropBatch()
	return v.send(v.batch)
}

// dropBatch gives back the batch's buffer and its slot.
func (v *served) dropBatch() {
	if v.batch != nil {
		outPool.Put((*outBuffer)(v.batch[:cap(v.batch)]))
		v.batch = nil
		v.s.send.leave()
	}
}

// sendManifest answers a GetManifest. The blocks of a direct fetch do not wait for it.
func (v *served) sendManifest(ctx context.Context, j *job, src source) error {
	if err := v.flush(); err != nil {
		return err
	}
	answer := func() error {
		m, err := v.s.manifestOf(ctx, src)
		if err != nil {
			v.refuse(j, refusal{}, err)
			return nil
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		v.notes = appendFrame(v.notes, head{typ: typeManifest, grain: j.grain, id: j.id}, func(b []byte) []byte {
			return appendManifest(src.appendEdition(b), m)
		})
		v.kick()
		return nil
	}
	if j.grain != byCID && v.hashing.TryGo(answer) {
		return nil
	}
	return answer()
}

func (s *Swarm) countElsewhere() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count.Elsewhere++
}
