package swarm

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"github.com/ipfs/go-cid"
	"github.com/raygo/raygo/objects"
)

// errBad is a block or manifest that differs from its digest or CID.
var errBad = errors.New("bytes differ from their CID")

// errRemade ends a direct fetch whose maker has replaced the object meanwhile.
var errRemade = errors.New("it has made the object anew")

// partial is an object that is being fetched: its manifest and the blocks that have arrived. The
// flight fills it, and the server reads it.
type partial struct {
	cid   cid.Cid // undefined: the maker's manifest is believed
	maker string  // empty: any peer's manifest is believed
	grain grain
	size  uint64
	sized bool // size is certain

	mu    sync.Mutex
	quiet sync.Cond // signalled when a write ends
	m     *objects.Manifest
	// edition is that of the maker's answers to a direct fetch, or 0 before the first.
	edition uint64
	sink    Sink // nil until there is room
	// have is the set of blocks that are verified and written, and left counts the others.
	have bits
	busy map[int]bool // being written
	left int
	// ended says that the fetch is over and no block is taken any more. complete says that it
	// succeeded.
	ended    bool
	complete bool
	subs     map[*subscription]struct{}
}

// subscription is a peer's request to be told of new blocks.
type subscription struct {
	told bits   // the blocks it has been told of
	wake func() // must not block
}

func newPartial(w *Want) *partial {
	p := &partial{
		cid: w.CID, maker: w.Maker, size: w.Size, sized: !w.Object.IsZero() || w.Size > 0, busy: map[int]bool{},
		subs: map[*subscription]struct{}{},
	}
	p.quiet.L = &p.mu
	if w.Direct {
		p.grain = grainFor(w.Size)
	}
	if !p.cid.Defined() {
		return p
	}
	if m, ok := objects.BlockManifest(p.cid, min(p.size, objects.BlockSize)); ok {
		p.m = &m
	}
	return p
}

// manifest returns the manifest, if it is known.
func (p *partial) manifest() (m objects.Manifest, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.m == nil || (p.unsizedBlock() && !p.complete) {
		return objects.Manifest{}, false
	}
	return *p.m, true
}

// unsizedBlock reports whether the object is a single block of unknown size. The size is learnt when the
// block arrives.
func (p *partial) unsizedBlock() bool { return !p.sized && p.m != nil && len(p.m.Digests) == 1 }

// believes reports whether a peer's blocks need no digest.
func (p *partial) believes(peer string) bool { return p.grain != byCID && peer == p.maker }

// sameEdition checks that all answers of the maker are about the same bytes. No digest would show a
// mixture of two results of one task.
func (p *partial) sameEdition(edition uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.edition == 0 {
		p.edition = edition
	}
	if edition == 0 || edition != p.edition {
		return errRemade
	}
	return nil
}

// offer takes a manifest that a peer sent, or says what is wrong with it.
func (p *partial) offer(from string, m objects.Manifest) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.cid.Defined():
		if !m.CID().Equals(p.cid) {
			return fmt.Errorf("manifest of %s instead of %s: %w", m.CID(), p.cid, errBad)
		}
	case p.maker != "" && p.maker != from:
		return fmt.Errorf("manifest of another peer than the maker %s: %w", p.maker, errBad)
	}
	if p.sized && m.Size != p.size {
		return fmt.Errorf("manifest of %d bytes instead of %d: %w", m.Size, p.size, errBad)
	}
	if p.m == nil {
		p.m = &m
		if len(m.Digests) > 1 && !p.sized {
			p.size, p.sized = m.Size, true
		}
	}
	return nil
}

// open makes it ready to take blocks. The manifest may come later.
func (p *partial) open(sink Sink, blocks int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sink, p.have, p.left = sink, newBits(blocks), blocks
}

// verify compares a block with its digest.
func (p *partial) verify(i int, b []byte) error {
	p.mu.Lock()
	m, unsizedBlock := p.m, p.unsizedBlock()
	p.mu.Unlock()
	switch {
	case m == nil:
		return fmt.Errorf("block %d came before the manifest: %w", i, ErrProtocol)
	case unsizedBlock && i == 0:
		if sha256.Sum256(b) == m.Digests[0] {
			return nil
		}
		return fmt.Errorf("block 0: %w", errBad)
	}
	if len(b) != p.grain.blockLen(m.Size, i) || sha256.Sum256(b) != m.Digests[i] {
		return fmt.Errorf("block %d: %w", i, errBad)
	}
	return nil
}

// accept verifies and writes a block. fresh is false if the block was no longer needed.
func (p *partial) accept(i int, b []byte) (fresh bool, err error) {
	if err := p.verify(i, b); err != nil {
		return false, err
	}
	return p.write(i, b)
}

// acceptFromMaker is accept for a block that is believed.
func (p *partial) acceptFromMaker(i int, b []byte, edition uint64) (fresh bool, err error) {
	if err := p.sameEdition(edition); err != nil {
		return false, err
	}
	if len(b) != p.grain.blockLen(p.size, i) {
		return false, fmt.Errorf("block %d has %d bytes: %w", i, len(b), errBad)
	}
	return p.write(i, b)
}

// write gives a block to the sink, unless that has it.
func (p *partial) write(i int, b []byte) (fresh bool, err error) {
	p.mu.Lock()
	for p.busy[i] {
		p.quiet.Wait()
	}
	if p.ended || p.have.has(i) {
		p.mu.Unlock()
		return false, nil
	}
	p.busy[i] = true
	p.mu.Unlock()
	_, err = p.sink.WriteAt(b, p.grain.offset(i))
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.busy, i)
	p.quiet.Broadcast()
	if err != nil {
		return false, &sinkError{err}
	}
	if p.unsizedBlock() {
		p.m.Size, p.size, p.sized = uint64(len(b)), uint64(len(b)), true
	}
	p.have.set(i)
	p.left--
	p.wake()
	return true, nil
}

// sinkError is a local write error. The holder is not to blame.
type sinkError struct{ error }

func (e *sinkError) Unwrap() error { return e.error }

// wake wakes all subscribers.
func (p *partial) wake() {
	for s := range p.subs {
		s.wake()
	}
}

// read copies block i into b if it is here.
func (p *partial) read(i int, b []byte) (n int, ok bool) {
	p.mu.Lock()
	sink, size := p.sink, p.size
	ok = sink != nil && !p.unsizedBlock() && p.have.has(i)
	p.mu.Unlock()
	if !ok {
		return 0, false
	}
	n = p.grain.blockLen(size, i)
	if k, _ := sink.ReadAt(b[:n], p.grain.offset(i)); k < n {
		return 0, false
	}
	return n, true
}

// end refuses further writes and waits for those under way.
func (p *partial) end(complete bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	for len(p.busy) > 0 {
		p.quiet.Wait()
	}
	p.complete = complete
	p.wake()
}

// subscribe adds a subscriber. It fails if the fetch has ended.
func (p *partial) subscribe(s *subscription) (ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return false
	}
	p.subs[s] = struct{}{}
	return true
}

func (p *partial) unsubscribe(s *subscription) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.subs, s)
}

// news returns the blocks that a subscriber has not been told of. over means that the fetch has
// ended, and lost that it failed.
func (p *partial) news(s *subscription) (h has, changed, over, lost bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return has{all: p.complete}, true, true, !p.complete
	}
	if bytes.Equal(s.told, p.have) {
		return has{}, false, false, false
	}
	first, last := 0, len(p.have)
	if len(s.told) == len(p.have) {
		for p.have[first] == s.told[first] {
			first++
		}
		for p.have[last-1] == s.told[last-1] {
			last--
		}
	}
	last = min(last, first+maxMap)
	if s.told == nil {
		s.told = make(bits, len(p.have))
	}
	copy(s.told[first:last], p.have[first:last])
	return has{from: uint32(8 * first), bits: bytes.Clone(p.have[first:last])}, true, false, false
}
