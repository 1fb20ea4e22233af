package drill

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// Only Python has calls for the registry's keys and values. So the programs that use them here speak the
// peer's protocol themselves, and run beside the drill's program.

// A scribe is a program that puts, gets and deletes one key, which nobody else changes. It ends at its first
// error, so at most one change is in doubt.
type scribe struct {
	at, key string
	// answered is the key's value by the last change that was answered, and asked by the last one that was sent.
	// "" stands for none.
	answered, asked string
	err             error
}

// startScribe starts one at a server, if the drill has keys.
func (r *run) startScribe(at string) {
	if r.scribing == nil || r.kinds[at] != Server {
		return
	}
	s := &scribe{at: at, key: fmt.Sprint("key", len(r.scribes))}
	r.scribes = append(r.scribes, s)
	dial := r.Dialer(at)
	r.rivals.Go(func() {
		s.err = withKeys(r.t.Context(), dial, func(c *ipc.Conn) error { return r.write(s, c) })
	})
}

func (r *run) write(s *scribe, c *ipc.Conn) error {
	for round := 1; ; round++ {
		got, err := askKeys(c, ipc.KeyGet, s.key, "")
		if err != nil {
			return err
		}
		if got != s.answered {
			r.t.Errorf("%s: at %s, %s reads %q after %q", invariantKeys, r.clock(time.Now()), s.at, got, s.answered)
		}
		op := ipc.KeyPut
		s.asked = fmt.Sprint(round)
		if round%3 == 0 {
			op = ipc.KeyDelete
			s.asked = ""
		}
		if _, err := askKeys(c, op, s.key, s.asked); err != nil {
			return err
		}
		s.answered = s.asked
		select {
		case <-r.scribing:
			return nil
		case <-time.After(r.program.Pace):
		}
	}
}

// checkKeys sees that no scribe has failed without a cause, and that every peer has what each was told.
func (r *run) checkKeys() {
	if r.scribing == nil {
		return
	}
	close(r.scribing)
	r.rivals.Wait()
	for _, s := range r.scribes {
		if s.err != nil && !r.mayFailToAsk(s.at) {
			r.t.Errorf("%s: a request about a key fails at %s: %v", r.invariant(), s.at, s.err)
		}
	}
	r.Meet()
	for _, at := range r.servers {
		r.must("read the keys at "+at, withKeys(r.t.Context(), r.Dialer(at), func(c *ipc.Conn) error {
			for _, s := range r.scribes {
				got, err := askKeys(c, ipc.KeyGet, s.key, "")
				if err != nil {
					return err
				}
				if got != s.answered && got != s.asked {
					r.t.Errorf("%s: %s has written %q, and %s reads %q", invariantKeys, s.at, s.answered, at, got)
				}
				s.answered = got
				s.asked = got
			}
			return nil
		}))
	}
}

// mayFailToAsk reports whether a request to the registry may fail for a program at some machine.
func (r *run) mayFailToAsk(at string) bool {
	return r.excused(excuseJobEnds, slices.Contains(r.struck(stops), at)) ||
		r.excused(excuseRegistryUndecided, r.lost(at) || r.mayBeUndecided())
}

// withKeys calls f with the connection of a new job.
func withKeys(ctx context.Context, dial Dial, f func(*ipc.Conn) error) error {
	c, err := dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	_, arena, err := c.Handshake(ctx, &ipc.Hello{Role: ipc.RoleDriver, PID: os.Getpid()})
	if err != nil {
		return err
	}
	defer arena.Close()
	return f(c)
}

// askKeys makes one request, and returns the value in its answer.
func askKeys(c *ipc.Conn, op, key, value string) (string, error) {
	q := &ipc.Query{Op: ipc.QueryKeys, Keys: &ipc.KeyRequest{Op: op, Key: key, Value: []byte(value)}}
	var a ipc.KeyAnswer
	err := AskOn(c, q, &a)
	return string(a.Value), err
}

// AskOn sends a query on a connection that has no other, and decodes the answer into into.
func AskOn(c *ipc.Conn, q *ipc.Query, into any) error {
	if err := c.Send(func(b []byte) []byte { return ipc.AppendNumbered(b, ipc.TypeQuery, 1, q) }); err != nil {
		return err
	}
	for {
		kind, b, err := c.Read()
		if err != nil {
			return err
		}
		if kind != ipc.TypeAnswer {
			continue
		}
		var a ipc.Answer
		if _, err := ipc.ParseNumbered(b, &a); err != nil {
			return err
		}
		if a.Failure != nil {
			return a.Failure
		}
		return ipc.Unmarshal(a.Body, into)
	}
}
