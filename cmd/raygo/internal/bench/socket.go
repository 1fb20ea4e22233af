package bench

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/libp2p/go-libp2p/core/crypto"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
)

// The floor of a transfer is one socket between two processes, with Go's TLS 1.3 and nothing else.

// tlsConfig returns the settings for one handshake with a new key, on either side.
func tlsConfig() (*tls.Config, error) {
	key, _, err := crypto.GenerateKeyPair(crypto.Ed25519, 0)
	if err != nil {
		return nil, err
	}
	identity, err := libp2ptls.NewIdentity(key)
	if err != nil {
		return nil, err
	}
	conf, _ := identity.ConfigForPeer("")
	return conf, nil
}

// serveSocket runs the sending side, for one connection.
func serveSocket() error {
	conf, err := tlsConfig()
	if err != nil {
		return err
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", conf)
	if err != nil {
		return err
	}
	context.AfterFunc(untilStdinEnds(), func() { _ = listener.Close() })
	fmt.Fprintln(os.Stdout, listener.Addr())
	conn, err := listener.Accept()
	for err == nil {
		err = sendCopy(conn)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// sendCopy reads a count of bytes, and answers with that many zeros.
func sendCopy(conn io.ReadWriter) error {
	var n [8]byte
	if _, err := io.ReadFull(conn, n[:]); err != nil {
		return err
	}
	chunk := make([]byte, copyChunk)
	for left := binary.LittleEndian.Uint64(n[:]); left > 0; {
		k, err := conn.Write(chunk[:min(left, copyChunk)])
		if err != nil {
			return err
		}
		left -= uint64(k)
	}
	return nil
}

// bareCopy copies size bytes over a socket that is warm, into memory that is already touched.
func (st *stage) bareCopy(ctx context.Context, size int) (float64, error) {
	conf, err := tlsConfig()
	if err != nil {
		return 0, err
	}
	sender, addr, err := startProcess("socket")
	if err != nil {
		return 0, err
	}
	defer sender.stop()
	conn, err := (&tls.Dialer{Config: conf}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return 0, fmt.Errorf("open a TLS socket: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	fetch := func(n int) error {
		if _, err := conn.Write(binary.LittleEndian.AppendUint64(nil, uint64(n))); err != nil {
			return err
		}
		_, err := io.ReadFull(conn, st.landing[:n])
		return err
	}
	warmUp := min(size, 16<<20)
	if len(st.landing) < size {
		st.landing = make([]byte, size)
		warmUp = size
	}
	if err := fetch(warmUp); err != nil {
		return 0, err
	}
	return gbPerSecond(size, func() error { return fetch(size) })
}
