package swarm

import (
	"errors"
	"io"
	"syscall"
	"testing"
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

func TestAnIdleSessionEndsWithItsConnection(t *testing.T) {
	stream := &timedOut{}
	_, err := newSession(&Swarm{base: t.Context()}, "holder", stream).first.Read(make([]byte, 1))
	if !errors.Is(err, syscall.ETIMEDOUT) {
		t.Errorf("after %d reads: %v", stream.reads, err)
	}
}
