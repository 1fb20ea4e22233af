package registry

import (
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// The bounds of the registry. A request that would pass one fails. One user may have a quarter of the first three.
const (
	maxNames = 1 << 18
	maxKeys  = 1 << 16
	// maxBytes bounds the bytes of all keys and values together.
	maxBytes  = 128 << 20
	userShare = 4

	// maxKey bounds the bytes of a key, of a namespace and of a user's name.
	maxKey = 2 << 10
	// maxList bounds the bytes of the keys in one answer.
	maxList = 4 << 20
)

// roomFor returns nil if a user may add more to the registry, and otherwise the failure that names
// the bound.
func (s *state) roomFor(user string, more usage) *model.Failure {
	within := func(u usage, share int) bool {
		return u.names <= maxNames/share && u.keys <= maxKeys/share && u.bytes <= maxBytes/share
	}
	full := func(whom string, u usage, share int) *model.Failure {
		return model.Fail(model.CodeQueueFull, "the name registry is full for %s, with %d of %d names, %d of %d keys "+
			"and %d of %d bytes: delete keys, or end named actors",
			whom, u.names, maxNames/share, u.keys, maxKeys/share, u.bytes, maxBytes/share)
	}
	switch {
	case !within(s.used[user].plus(more), userShare):
		return full("this user", s.used[user], userShare)
	case !within(s.total.plus(more), 1):
		return full("all users", s.total, 1)
	}
	return nil
}

// keysWithPrefix lists the keys of one user and namespace whose names begin with that of a key.
func (s *state) keysWithPrefix(prefix msg.Key) (keys []msg.Key) {
	for k := range s.values {
		if k.User == prefix.User && k.Namespace == prefix.Namespace && strings.HasPrefix(k.Name, prefix.Name) {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, compareKeys)
	return keys
}

// serveValue carries out a request about values, and returns its answer. A change is logged with a
// receipt, so a request that is repeated gets the same Count and changes nothing.
func (l *leader) serveValue(w *waiter) *msg.RegistryAnswer {
	s, id := l.state, requestID{w.from, w.ID}
	if count, done := s.receipts[id]; done {
		return &msg.RegistryAnswer{Count: count}
	}
	a := &msg.RegistryAnswer{}
	old, exists := s.values[w.Key]
	if exists {
		a.Count = 1
	}
	var b entries
	switch {
	case w.Op == msg.GetValue:
		a.Value = old.data
		return a
	case w.Op == msg.HasValue:
		return a
	case w.Op == msg.ListKeys:
		return listOf(s.keysWithPrefix(w.Key))
	case w.Op == msg.DeleteValue:
		if exists {
			b = l.deletion(w.Key)
		}
	case w.Op == msg.DeletePrefix:
		keys := s.keysWithPrefix(w.Key)
		b = l.deletion(keys...)
		a.Count = len(keys)
	case exists && (w.Op == msg.AddValue || w.Op == msg.AdoptValue):
	default:
		more := usage{keys: 1, bytes: sizeOf(w.Key, w.Value)}
		if exists {
			more = usage{bytes: len(w.Value) - len(old.data)}
		}
		if failure := s.roomFor(w.Key.User, more); failure != nil {
			return &msg.RegistryAnswer{Failure: failure}
		}
		b = b.value(w.Key, value{w.Value, msg.Fence{Founding: l.founding, Number: l.nextFence()}})
	}
	l.change(b.receipt(id, a.Count))
	return a
}

// deletion returns the entries that delete some keys. An entry that deletes has no number, so an empty value comes
// first to raise the fence.
func (l *leader) deletion(keys ...msg.Key) (b entries) {
	if len(keys) > 0 {
		b = b.value(keys[0], value{fence: msg.Fence{Founding: l.founding, Number: l.nextFence()}})
	}
	for _, k := range keys {
		b = b.delete(k)
	}
	return b
}

// listOf answers with the names of keys, or fails if they exceed maxList.
func listOf(keys []msg.Key) *msg.RegistryAnswer {
	a, size := &msg.RegistryAnswer{Count: len(keys)}, 0
	for _, k := range keys {
		a.List, size = append(a.List, k.Name), size+len(k.Name)
	}
	if size > maxList {
		return &msg.RegistryAnswer{Failure: model.Fail(model.CodeQueueFull,
			"the %d keys with this prefix do not fit one answer: ask for a longer prefix", len(keys))}
	}
	return a
}
