package dht

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// recordsProtocol, after the cluster's prefix, stores, withdraws and reads provider records. kad-dht only finds the
// peers that keep them, because its own records can be neither withdrawn nor limited.
//
// A stream carries one request: a byte for the operation, and a list of multihashes. The answer is a list of peer
// IDs, which is empty unless the operation is opGet. Each item of a list follows its length as a uvarint, and a list
// ends with its direction of the stream. The connection identifies the provider, so a peer can store and withdraw
// only its own records.
const recordsProtocol = "/providers/1"

// The operations of recordsProtocol.
const (
	opPut byte = iota + 1
	opWithdraw
	opGet
)

// Bounds of a stream.
const (
	maxItem      = 80   // bytes of a multihash or a peer ID
	maxItems     = 4096 // in a list
	maxProviders = 64   // in an answer

	requestTimeout = 2 * time.Second
)

// request sends a peer one request with at most maxItems keys, and returns the answer.
func (d *DHT) request(ctx context.Context, p peer.ID, op byte, keys ...[]byte) ([][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := d.cfg.Host.NewStream(ctx, p, d.records)
	if err != nil {
		return nil, fmt.Errorf("open stream: %w", err)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	_, err = s.Write(appendList([]byte{op}, keys))
	if err = errors.Join(err, s.CloseWrite()); err != nil {
		return nil, errors.Join(fmt.Errorf("write request: %w", err), s.Reset())
	}
	answer, err := readList(bufio.NewReader(s))
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read answer: %w", err), s.Reset())
	}
	return answer, s.Close()
}

// serve handles a stream of recordsProtocol.
func (d *DHT) serve(s network.Stream) {
	d.runMu.Lock()
	if d.ctx.Err() != nil {
		d.runMu.Unlock()
		_ = s.Reset()
		return
	}
	d.handlers.Add(1)
	d.runMu.Unlock()
	defer d.handlers.Done()
	ctx, cancel := context.WithTimeout(d.ctx, requestTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	from := s.Conn().RemotePeer()
	if err := d.answer(s, from); err != nil {
		d.cfg.Logger.Debug("request for records broke off", "peer", from, "err", err)
		_ = s.Reset()
		return
	}
	_ = s.Close()
}

// answer reads a peer's request, carries it out, and writes the answer.
func (d *DHT) answer(stream io.ReadWriter, from peer.ID) error {
	in := bufio.NewReader(stream)
	op, err := in.ReadByte()
	if err != nil {
		return fmt.Errorf("read operation: %w", err)
	}
	keys, err := readList(in)
	if err != nil {
		return err
	}
	switch {
	case op == opPut:
		for _, key := range keys {
			d.keep(key, from)
		}
	case op == opWithdraw:
		for _, key := range keys {
			d.providers.forget(key, from)
		}
	case op == opGet && len(keys) == 1:
		var providers [][]byte
		for _, p := range d.providers.get(keys[0]) {
			if len(providers) < maxProviders && d.cfg.Alive(p) {
				providers = append(providers, []byte(p))
			}
		}
		_, err = stream.Write(appendList(nil, providers))
	default:
		err = fmt.Errorf("operation %d with %d keys", op, len(keys))
	}
	return err
}

// keep stores a provider record, or counts that it was refused.
func (d *DHT) keep(key []byte, provider peer.ID) {
	if !d.providers.put(key, provider) {
		d.metrics.refused.WithLabelValues("provider").Inc()
	}
}

func appendList(b []byte, items [][]byte) []byte {
	for _, item := range items {
		b = append(binary.AppendUvarint(b, uint64(len(item))), item...)
	}
	return b
}

// readList reads items until the end of the stream.
func readList(in *bufio.Reader) (items [][]byte, err error) {
	for {
		n, err := binary.ReadUvarint(in)
		switch {
		case errors.Is(err, io.EOF):
			return items, nil
		case err != nil:
			return nil, fmt.Errorf("read length: %w", err)
		case n == 0 || n > maxItem:
			return nil, fmt.Errorf("an item of %d bytes", n)
		case len(items) == maxItems:
			return nil, fmt.Errorf("more than %d items", maxItems)
		}
		item := make([]byte, n)
		if _, err := io.ReadFull(in, item); err != nil {
			return nil, fmt.Errorf("read item: %w", err)
		}
		items = append(items, item)
	}
}
