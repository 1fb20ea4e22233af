package door_test

import (
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/door"
)

// pipes is a listener in memory. Virtual time stands still while anybody waits at a real socket.
type pipes chan net.Conn

func (l pipes) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipes) Close() error   { close(l); return nil }
func (l pipes) Addr() net.Addr { return &net.TCPAddr{} }

// A connection that falls silent is closed, even if nobody needs its place.
func TestASilentConnectionIsClosed(t *testing.T) {
	const begun = "POST / HTTP/1.1\r\nHost: localhost\r\n"
	for _, c := range []struct {
		name, says string
		stays      time.Duration
	}{
		{"from the start", "", 5 * time.Second},
		{"in the header", begun, 5 * time.Second},
		{"in the body", begun + "Content-Length: 2\r\n\r\nx", 30 * time.Second},
		{"after a refusal", begun + "\r\n", time.Minute},
		{"after an answer", begun + "Authorization: Bearer " + token + "\r\n\r\n", time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, server := net.Pipe()
				l := make(pipes, 1)
				l <- server
				p := &door.Port{Token: token, Own: http.NotFoundHandler()}
				go func() { _ = p.Serve(t.Context(), l) }() // synctest waits for it
				start := time.Now()
				_ = client.SetDeadline(start.Add(time.Hour))
				if _, err := io.WriteString(client, c.says); err != nil {
					t.Fatal(err)
				}
				_, err := io.ReadAll(client)
				if stayed := time.Since(start).Truncate(time.Second); err != nil || stayed != c.stays {
					t.Errorf("it stayed for %s, want %s: %v", stayed, c.stays, err)
				}
			})
		})
	}
}
