package link

import (
	"context"
	"sync/atomic"
)

// slowCaller is a IdlePolicy whose peers never call back. Each try lasts until the test ends it.
type slowCaller struct {
	sleeper
	tries atomic.Int32
	end   chan struct{}
}

func (s *slowCaller) Needs(string) bool     { return true }
func (s *slowCaller) Addrs(string) []string { return nil }

func (s *slowCaller) CallBack(ctx context.Context, _ string) error {
	s.tries.Add(1)
	select {
	case <-s.end:
	case <-ctx.Done():
	}
	return ErrDown
}
