//go:build slow

package link

import (
	"strings"
	"testing"
	"time"
)

// What a handshake may not be: another peer's name, nonsense, a stream too few,
// or too many of them.
func TestHandshakesThatLieAreRefused(t *testing.T) {
	t.Parallel()
	b := newNode(t, keys(t, 9)[8], 0, func(c *Config) { c.Handshake = 2 * time.Second })
	x := newLiar(t, b)
	kind, body, err := x.hello(t, b, func(h *Hello) { h.Peer = b.name })
	if err == nil && (kind != noteRefuse || !strings.Contains(decodeRefusal(body).Error(), "it says that it is peer")) {
		t.Errorf("another's name is answered with note %d, %v", kind, decodeRefusal(body))
	}
	x = newLiar(t, b)
	kind, body, err = x.hello(t, b, func(h *Hello) { h.Session = 43 })
	if err != nil || kind != noteRefuse || !strings.Contains(decodeRefusal(body).Error(), "task stream did not come") {
		t.Errorf("two sessions are answered with note %d, %q, %v", kind, body, err)
	}
	x = newLiar(t, b)
	if _, _, err = x.hello(t, b, func(h *Hello) { h.Versions = [2]uint16{3, 1} }); err == nil {
		t.Error("nonsense is answered")
	}
	x = newLiar(t, b)
	refused := 0
	for range 2 * shakeBurst {
		kind, body, err := x.hello(t, b, nil)
		if err != nil {
			t.Fatal(err)
		}
		if kind == noteRefuse && strings.Contains(decodeRefusal(body).Error(), "links a second") {
			refused++
		}
		_ = x.ctl.Reset()
		_ = x.task.Reset()
	}
	if refused < shakeBurst/2 {
		t.Errorf("%d of %d handshakes in a row were refused", refused, 2*shakeBurst)
	}
	if _, ups := b.last(true); ups != 0 {
		t.Errorf("%d links came up", ups)
	}
	until(t, "nothing is left", func() bool {
		b.mesh.mu.Lock()
		defer b.mesh.mu.Unlock()
		return len(b.mesh.parked) == 0
	})
}
