package names

import (
	"context"
	"fmt"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// maxValueCalls bounds this peer's requests about values that are under way, so that the largest values fit the
// queue of a link. Further ones wait.
const maxValueCalls = 8

var valueOps = map[string]msg.RegistryOp{
	ipc.KeyGet: msg.GetValue, ipc.KeyHas: msg.HasValue, ipc.KeyPut: msg.PutValue, ipc.KeyAdd: msg.AddValue,
	ipc.KeyDelete: msg.DeleteValue, ipc.KeyDeletePrefix: msg.DeletePrefix, ipc.KeyList: msg.ListKeys,
}

// Keys answers a question about a user's keys and values. job is told of a long wait, unless it is zero.
func (s *Service) Keys(ctx context.Context, job model.JobID, user string, q *ipc.KeyRequest) (*ipc.KeyAnswer, error) {
	switch {
	case q == nil:
		return nil, model.Fail(model.CodeRefused, "a question about keys needs a request")
	case valueOps[q.Op] == 0:
		return nil, model.Fail(model.CodeRefused, "this peer has no operation %q for keys: upgrade it", q.Op)
	}
	k := msg.Key{Kind: msg.ValueKey, User: user, Namespace: q.Namespace, Name: q.Key}
	a, err := s.value(ctx, job, msg.RegistryRequest{Op: valueOps[q.Op], Key: k, Value: q.Value})
	if err != nil {
		return nil, err
	}
	return &ipc.KeyAnswer{Count: a.Count, Value: a.Value, Keys: a.List}, nil
}

// value sends one request about keys and values to the registry, once fewer than maxValueCalls are under way.
func (s *Service) value(ctx context.Context, job model.JobID, r msg.RegistryRequest) (*msg.RegistryAnswer, error) {
	w, cancel := s.begin(ctx, job, fmt.Sprintf("what the name registry has under the key %q", r.Key.Name))
	defer cancel()
	select {
	case s.calls <- struct{}{}:
		defer func() { <-s.calls }()
		return w.request(r, nil)
	case <-w.ctx.Done():
		return nil, w.fail("earlier requests of this peer still wait for the name registry")
	}
}
