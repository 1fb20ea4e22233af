package swarm

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/raygo/raygo/objects"
)

// readFrame reads the body of an answer.
func (c *session) readFrame(ctx context.Context, in io.Reader, h head) error {
	var edition uint64
	if h.hasEdition() {
		var b [editionLen]byte
		h.len -= editionLen
		if h.len < 0 {
			return fmt.Errorf("%w: an answer without its edition", ErrProtocol)
		}
		if _, err := io.ReadFull(in, b[:]); err != nil {
			return err
		}
		edition = binary.BigEndian.Uint64(b[:])
	}
	if h.typ == typeBlock || h.typ == typeCompressed {
		return c.readBlock(ctx, in, h, edition)
	}
	return c.readAnswer(in, h, edition)
}

// answered finds the request that an answer belongs to, or nil, and times it. mu is held.
func (c *session) answered(id uint32) *request {
	r := c.reqs[id]
	if r == nil {
		return nil
	}
	if took := time.Since(r.sent); c.rtt == 0 || took < c.rtt {
		c.rtt = took
	}
	return r
}

// readBlock reads a block into a buffer. If it has to be verified, another goroutine does that while
// the next one arrives.
func (c *session) readBlock(ctx context.Context, in io.Reader, h head, edition uint64) error {
	var index [indexLen]byte
	n := h.len - indexLen
	if n < 0 {
		return fmt.Errorf("%w: a block without number", ErrProtocol)
	}
	if _, err := io.ReadFull(in, index[:]); err != nil {
		return err
	}
	i := int(binary.BigEndian.Uint32(index[:]))
	c.mu.Lock()
	r := c.answered(h.id)
	mine, late := r != nil && r.left[i], r == nil && c.owed > 0
	if late {
		c.owed--
	}
	c.mu.Unlock()
	switch {
	case !mine && !late:
		return fmt.Errorf("%w: block %d was not asked for", ErrProtocol, i)
	case mine && h.typ == typeCompressed && !r.flight.isUploader(r.holder):
		return fmt.Errorf("%w: block %d is compressed unasked", ErrProtocol, i)
	case late:
		c.s.wasted(c.peer, n)
		_, err := io.CopyN(io.Discard, in, int64(n))
		return err
	}
	b := takeBlock()
	if err := c.fillBlock(r.flight, in, b[:n]); err != nil {
		giveBlock(b)
		return err
	}
	c.took(r, i, n)
	part := r.flight.part
	believed := part.believes(c.peer)
	report := func(fresh bool, err error) {
		giveBlock(b)
		c.s.received(c.peer, n, !believed, fresh, err)
		r.flight.post(evBlock{r.holder, i, n, fresh, err})
	}
	if believed {
		report(part.acceptFromMaker(i, b[:n], edition))
		return nil
	}
	if err := c.s.verify.enter(ctx); err != nil {
		giveBlock(b)
		return err
	}
	c.accepting.Add(1)
	c.s.wg.Go(func() { // Run waits for it; the slot bounds how many there are
		defer c.accepting.Done()
		var fresh bool
		var err error
		block := b[:n]
		if h.typ == typeCompressed {
			block, err = c.s.codec.decompress(b, n)
		}
		if err == nil {
			fresh, err = part.accept(i, block)
		}
		c.s.verify.leave()
		report(fresh, err)
	})
	return nil
}

// slack is how long a holder should have work beyond two round trips, for when this peer is slow to ask.
const slack = 25 * time.Millisecond

// took notes that block i of r, of n bytes, has been read. It ends r after its last block, and
// measures the holder's rate.
func (c *session) took(r *request, i, n int) {
	c.mu.Lock()
	delete(r.left, i)
	if len(r.left) == 0 {
		c.drop(r)
	}
	rate, ok := c.rate.add(n, time.Now(), c.waiting == 0)
	if ok { // The window doubles with each round trip while it is what limits the rate.
		c.window = max(c.window/2, int64(rate*(2*c.rtt+slack).Seconds()))
		c.pairIfFast(rate)
	}
	c.mu.Unlock()
	if ok {
		c.s.learnRate(c.peer, rate)
	}
}

// readAnswer reads an answer that is not a block.
func (c *session) readAnswer(in io.Reader, h head, edition uint64) error {
	c.mu.Lock()
	r := c.answered(h.id)
	timed := r != nil && r.alone && r.typ != typeGetBlocks
	if timed {
		r.alone = false
	}
	known := h.id <= c.nextID
	c.mu.Unlock()
	if !known {
		return fmt.Errorf("%w: an answer to nothing", ErrProtocol)
	}
	if h.typ == typeManifest && r != nil && h.len > 8+digestLen*r.flight.maxBlocks() {
		return fmt.Errorf("%w: a manifest of %d bytes for an object of at most %d blocks",
			ErrProtocol, h.len, r.flight.maxBlocks())
	}
	if r == nil {
		_, err := io.CopyN(io.Discard, in, int64(h.len))
		return err
	}
	body := make([]byte, h.len)
	if _, err := io.ReadFull(in, body); err != nil {
		return err
	}
	if timed {
		c.s.learnRTT(c.peer, time.Since(r.sent))
	}
	switch h.typ {
	case typeManifest:
		return c.manifest(r, body, edition)
	case typeHas:
		v, err := parseHas(body)
		if err != nil || r.typ != typeHave {
			return errors.Join(err, ErrProtocol)
		}
		r.flight.post(evHas{r.holder, v})
		return nil
	case typeNotFound, typeBusy, typeMissing, typeElsewhere:
		return c.refused(r, h.typ, body)
	}
	return fmt.Errorf("%w: a request of type %d instead of an answer", ErrProtocol, h.typ)
}

// manifest checks a manifest at once, because the blocks that follow are verified against it.
func (c *session) manifest(r *request, body []byte, edition uint64) error {
	part := r.flight.part
	m, err := parseManifest(body, part.grain)
	if err != nil || r.typ != typeGetManifest {
		return errors.Join(err, ErrProtocol)
	}
	c.mu.Lock()
	c.drop(r)
	c.mu.Unlock()
	if part.believes(c.peer) {
		err = part.sameEdition(edition)
	}
	if err == nil {
		err = part.offer(c.peer, m)
	}
	if errors.Is(err, errBad) {
		c.s.badManifest(c.peer)
	}
	r.flight.post(evManifest{r.holder, err})
	return nil
}

// refused handles a refusal of r, or of some of its blocks, and tells the flight which will not
// come.
func (c *session) refused(r *request, typ frameType, body []byte) error {
	v, err := parseRefusal(body)
	if err != nil {
		return err
	}
	var blocks []int
	c.mu.Lock()
	for _, x := range v.spans {
		for i := int(x.first); i < int(x.first+x.n); i++ {
			if r.left[i] {
				blocks = append(blocks, i)
				delete(r.left, i)
			}
		}
	}
	if len(v.spans) == 0 {
		for i := range r.left {
			blocks = append(blocks, i)
		}
		r.left = nil
	}
	if len(r.left) == 0 {
		c.drop(r)
	}
	c.mu.Unlock()
	r.flight.post(evRefused{r.holder, r.typ, typ, blocks, v.peer})
	return nil
}

var blockPool = sync.Pool{New: func() any { return new([objects.BlockSize]byte) }}

func takeBlock() *[objects.BlockSize]byte  { return blockPool.Get().(*[objects.BlockSize]byte) }
func giveBlock(b *[objects.BlockSize]byte) { blockPool.Put(b) }
