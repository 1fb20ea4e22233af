package swarm

import (
	"errors"
	"io"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// timedOut is a stream whose connection has timed out. It gives a reader that keeps trying an end.
type timedOut struct {
	Stream
	reads int
}

func (*timedOut) SetReadDeadline(time.Time) error { return nil }

func (s *timedOut) Read([]byte) (int, error) {
	s.reads++
	if s.reads > 100 {
		return 0, io.EOF
	}
	return 0, syscall.ETIMEDOUT
}

// overtaken is a stream that times out, while for some reads another lane of its session gets bytes.
type overtaken struct {
	timedOut
	c     *session
	until int
}

func (s *overtaken) Read(b []byte) (int, error) {
	if s.reads < s.until {
		s.c.heard.Add(1)
	}
	return s.timedOut.Read(b)
}

func TestAnAnswerMayWaitBehindBlocks(t *testing.T) {
	stream := &overtaken{until: 3}
	stream.c = newSession(&Swarm{base: t.Context()}, "holder", stream)
	stream.c.first.waiting = 1
	_, err := stream.c.first.Read(make([]byte, 1))
	if !errors.Is(err, syscall.ETIMEDOUT) || stream.reads != stream.until+1 {
		t.Errorf("after %d reads: %v", stream.reads, err)
	}
}

func TestASessionOutlastsThePausesOfAFullLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := newSession(&Swarm{base: t.Context(), cfg: Config{}.withDefaults()}, "holder", pipe{near})
		c.first.waiting = 1
		defer time.AfterFunc(10*time.Second, func() { _, _ = far.Write([]byte{0}) }).Stop()
		if _, err := c.first.Read(make([]byte, 1)); err != nil {
			t.Error(err)
		}
	})
}

func TestAnIdleSessionEndsWithItsConnection(t *testing.T) {
	stream := &timedOut{}
	_, err := newSession(&Swarm{base: t.Context()}, "holder", stream).first.Read(make([]byte, 1))
	if !errors.Is(err, syscall.ETIMEDOUT) {
		t.Errorf("after %d reads: %v", stream.reads, err)
	}
}
