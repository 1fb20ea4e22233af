package link

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// enc encodes hellos and refusals.
var enc = func() cbor.EncMode {
	mode, err := cbor.CoreDetEncOptions().EncMode()
	if err != nil {
		panic(err)
	}
	return mode
}()

// writeNote writes a note.
func writeNote(s network.Stream, kind note, body []byte) error {
	_, err := s.Write(appendNote(nil, kind, body))
	return err
}

// writeNumber writes a note that is a number.
func writeNumber(s network.Stream, kind note, n uint64) error {
	_, err := s.Write(appendNumber(nil, kind, n))
	return err
}

// refuse tells the other side why there will be no link, and closes the stream.
func refuse(s network.Stream, err error) {
	r := &refusal{refusedOther, err.Error()}
	errors.As(err, &r)
	b, _ := enc.Marshal(refusal{r.Why, clip(r.Text)}) // a number and a string always encode
	if writeNote(s, noteRefuse, b) != nil {
		_ = s.Reset()
		return
	}
	_ = s.Close()
}

// greeting returns the Hello that this peer sends to another for a session.
func (m *Mesh) greeting(id peer.ID, session uint64) Hello {
	m.mu.RLock()
	defer m.mu.RUnlock()
	h := m.hello
	h.Session, h.Resume = session, m.idleSession(id.String())
	return h
}

// checkHello checks the other side's Hello.
func (m *Mesh) checkHello(id peer.ID, h *Hello) error {
	if h.Peer != id.String() {
		return violation(fmt.Sprintf("it says that it is peer %q", h.Peer))
	}
	own := m.cfg.Hello
	if h.Cluster != own.Cluster {
		return &refusal{
			refusedCluster,
			fmt.Sprintf("peer %s is in cluster %s, peer %s in cluster %s", h.Peer, h.Cluster, m.name, own.Cluster),
		}
	}
	if h.Versions != own.Versions {
		return m.otherVersion(id, h.Versions[1])
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	if e := m.peers[h.Peer]; e != nil && h.Incarnation < e.incarnation {
		return stale(h.Incarnation, e.incarnation)
	}
	return nil
}

// open runs the opener's side of the handshake and installs the link.
func (m *Mesh) open(ctx context.Context, id peer.ID) error {
	ctx, cancel := context.WithTimeout(network.WithNoDial(ctx, "a link needs a connection"), m.cfg.Handshake)
	defer cancel()
	var streams [classes]network.Stream
	done := false
	defer func() {
		for _, s := range streams {
			if s != nil && !done {
				_ = s.Reset()
			}
		}
	}()
	for c, proto := range protocols[:classes] {
		s, err := m.cfg.Host.NewStream(ctx, id, proto)
		if err != nil {
			return fmt.Errorf("open the %v stream: %w", Class(c), err)
		}
		streams[c] = s
		defer m.limit(s)()
	}
	if err := m.admit(streams[Control].Conn()); err != nil {
		return fmt.Errorf("%w: %w", ErrRefused, err)
	}
	own := m.greeting(id, rand.Uint64()|1)
	h, err := greet(streams, &own)
	if errors.Is(err, ErrVersion) {
		return m.explainRefusal(id, err)
	}
	if err != nil {
		return err
	}
	if err := m.checkHello(id, &h); err != nil {
		done = true
		_ = streams[Task].Reset()
		refuse(streams[Control], err)
		return err
	}
	if err := writeNumber(streams[Control], noteConfirm, h.Session); err != nil {
		return fmt.Errorf("confirm: %w", err)
	}
	if err := m.install(newLink(m, id, h, own.Resume, streams)); err != nil {
		return err
	}
	done = true
	return nil
}

// greet sends our Hello and session, and reads the other side's Hello.
func greet(streams [classes]network.Stream, own *Hello) (Hello, error) {
	session := own.Session
	b, err := enc.Marshal(own)
	if err != nil {
		return Hello{}, err
	}
	if err := writeNote(streams[Control], noteHello, b); err != nil {
		return Hello{}, fmt.Errorf("say hello: %w", err)
	}
	if err := writeNumber(streams[Task], noteSession, session); err != nil {
		return Hello{}, fmt.Errorf("say hello: %w", err)
	}
	kind, body, err := readNote(streams[Control], MaxHello)
	if err != nil {
		return Hello{}, fmt.Errorf("wait for its hello: %w", err)
	}
	switch kind {
	case noteRefuse:
		return Hello{}, decodeRefusal(body)
	case noteHello:
		h, err := decodeHello(body)
		if err == nil && h.Session != session {
			err = violation("it answers a hello of another session")
		}
		return h, err
	}
	return Hello{}, violation(fmt.Sprintf("it answers a hello with note %d", kind))
}

// parking identifies an incoming handshake, so that its control stream and its task stream find each other.
type parking struct {
	peer    peer.ID
	session uint64
}

// maxParked limits concurrent inbound handshakes.
const maxParked = 1024

// park returns the channel over which a session's task stream reaches its control stream.
func (m *Mesh) park(k parking) (chan network.Stream, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.parked[k]; c != nil {
		return c, nil
	}
	if len(m.parked) >= maxParked {
		return nil, &refusal{
			refusedFull, fmt.Sprintf("peer %s is busy with %d other links that come up", m.name, maxParked),
		}
	}
	c := make(chan network.Stream)
	m.parked[k] = c
	return c, nil
}

func (m *Mesh) unpark(k parking) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.parked, k)
}

// acceptTask hands an incoming task stream to the goroutine that handles the control stream of its session.
func (m *Mesh) acceptTask(s network.Stream) {
	id := s.Conn().RemotePeer()
	defer m.limit(s)()
	kind, body, err := readNote(s, 16)
	if err != nil || kind != noteSession || len(body) != 8 || m.lower(id) {
		_ = s.ResetWithError(network.StreamProtocolViolation)
		return
	}
	k := parking{id, binary.BigEndian.Uint64(body)}
	c, err := m.park(k)
	if err != nil {
		_ = s.ResetWithError(network.StreamResourceLimitExceeded)
		return
	}
	timer := time.NewTimer(m.cfg.Handshake)
	defer timer.Stop()
	select {
	case c <- s:
	case <-timer.C:
		m.unpark(k)
		_ = s.Reset()
	case <-m.ctx.Done():
	}
}

// acceptControl handles a control stream that another peer opened.
func (m *Mesh) acceptControl(s network.Stream) {
	id := s.Conn().RemotePeer()
	defer m.limit(s)()
	if err := m.mayBegin(id, s.Conn()); err != nil {
		m.counts.refused.Add(1)
		refuse(s, err)
		return
	}
	err := m.accept(s, id)
	m.mu.Lock()
	e := m.peers[id.String()]
	e.accepting--
	if err != nil && e.link == nil {
		e.err = err
		if errors.Is(err, ErrRefused) {
			e.settle(err)
		}
	}
	m.mu.Unlock()
	if err == nil {
		return
	}
	if _, ok := errors.AsType[violation](err); ok {
		m.ban(id.String(), id, err.Error())
	}
	m.counts.refused.Add(1)
	m.log.Warn("link refused", "peer", id.String(), "err", err)
}

// mayBegin checks whether a peer may start a handshake now. If so it increments entry.accepting,
// which the caller must decrement.
func (m *Mesh) mayBegin(id peer.ID, c network.Conn) error {
	if m.lower(id) {
		return fmt.Errorf("peer %s opens the links between us: it has the lower ID", m.name)
	}
	if err := m.admit(c); err != nil {
		return err
	}
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	e, err := m.entry(id)
	switch {
	case err != nil:
		return &refusal{refusedFull, err.Error()}
	case now.Before(e.banned):
		return &refusal{
			refusedBanned, fmt.Sprintf("peer %s refuses links for %s more: %v",
				m.name, e.banned.Sub(now).Round(time.Second), e.err),
		}
	case !e.allowHandshake(now):
		return &refusal{
			refusedFull, fmt.Sprintf("peer %s takes at most %d links a second from one peer", m.name, shakeRate),
		}
	case e.link == nil && len(m.live) >= m.cfg.MaxLinks:
		return m.fullLocked()
	}
	e.accepting++
	return nil
}

// accept runs the acceptor's side of the handshake and installs the link.
func (m *Mesh) accept(s network.Stream, id peer.ID) (err error) {
	var task network.Stream
	told := false // a refusal was sent, and a reset could lose it
	defer func() {
		if err != nil && task != nil {
			_ = task.Reset()
		}
		if err != nil && !told {
			_ = s.Reset()
		}
	}()
	kind, body, err := readNote(s, MaxHello)
	if err != nil {
		return fmt.Errorf("wait for its hello: %w", err)
	}
	if kind != noteHello {
		return violation(fmt.Sprintf("it began with note %d", kind))
	}
	h, err := decodeHello(body)
	if err != nil {
		return err
	}
	if err := m.checkHello(id, &h); err != nil {
		told = true
		refuse(s, err)
		return err
	}
	if task, err = m.taskOf(parking{id, h.Session}); err != nil {
		told = true
		refuse(s, err)
		return err
	}
	own := m.greeting(id, h.Session)
	b, err := enc.Marshal(own)
	if err != nil {
		return err
	}
	if err := writeNote(s, noteHello, b); err != nil {
		return fmt.Errorf("say hello: %w", err)
	}
	kind, body, err = readNote(s, MaxHello)
	switch {
	case err != nil:
		return fmt.Errorf("wait for its confirmation: %w", err)
	case kind == noteRefuse:
		return decodeRefusal(body)
	case kind != noteConfirm || len(body) != 8 || binary.BigEndian.Uint64(body) != h.Session:
		return violation(fmt.Sprintf("it answers a hello with note %d", kind))
	}
	return m.install(newLink(m, id, h, own.Resume, [classes]network.Stream{s, task}))
}

// taskOf waits for a session's task stream. It gives up early enough to still send a refusal.
func (m *Mesh) taskOf(k parking) (network.Stream, error) {
	c, err := m.park(k)
	if err != nil {
		return nil, err
	}
	defer m.unpark(k)
	timer := time.NewTimer(m.cfg.Handshake / 2)
	defer timer.Stop()
	select {
	case s := <-c:
		return s, nil
	case <-m.ctx.Done():
		return nil, ErrClosed
	case <-timer.C:
		return nil, errors.New("its task stream did not come")
	}
}
