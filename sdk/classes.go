package raygo

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/ipc"
)

// keptClasses is how many classes stay defined without a call. An older one is defined again when it is used.
const keptClasses = 512

// class is a function with its options, which the peer has been sent once. Calls give only its
// number, id, which is valid in the attachment s.
type class struct {
	s   *attachment
	id  uint32
	def *ipc.Class
	// key is the canonical encoding of def, by which equal classes are found.
	key string

	// users counts the calls that are being written, plus one while the class is in the table. At 0
	// the peer is told to forget the class, and the count never rises again.
	users atomic.Int32
}

// classTable has the classes that an attachment has defined.
type classTable struct {
	mu     sync.Mutex // also sees to it that a class is sent before its use
	byKey  map[string]*class
	byAge  []*class
	last   uint32   // the highest number so far
	unused []uint32 // numbers of forgotten classes
}

// canonicalMode encodes classes canonically. So a million calls of Options with equal options make only
// one class.
var canonicalMode = must(cbor.CanonicalEncOptions().EncMode())

// classIn returns the class of these options in s, whose results are for who. The caller releases it.
func (co *callOptions) classIn(s *attachment, who readers) (*class, error) {
	cached := co.class.Load()
	if cached != nil && cached.s == s && (cached.def.Code == nil || cached.def.Code[0] == byte(who)) && cached.use() {
		return cached, nil
	}
	opts := co.wire
	names, err := causeNames(co.retry)
	if err != nil {
		return nil, err
	}
	opts.RetryOn = names
	if co.changedItems {
		opts.RetryOn = append(opts.RetryOn, ipc.ChangedItems)
	}
	if opts.Group == outside {
		opts.Group = nil
	}
	if err := s.completeActors(&opts); err != nil {
		return nil, err
	}
	if opts.Plain() {
		opts.Origin = co.f.name
	}
	if co.f.python {
		opts.Env = co.pythonEnv()
	} else {
		s.inheritBuild(&opts)
	}
	def := &ipc.Class{Function: co.f.name, Signature: co.f.sig, Options: opts, Caller: co.f.caller}
	if opts.Actor != nil && opts.Actor.Name != "" {
		def.Build = s.buildOfNewActors()
	}
	if co.memo != nil {
		def.Memo = co.memoClass()
	}
	if !co.f.python && opts.Request == nil {
		def.Code = append([]byte{byte(who)}, co.f.outline...)
	}
	key, err := canonicalMode.Marshal(def)
	if err != nil {
		return nil, fmt.Errorf("describe the options of %s: %w", co.f.name, err)
	}
	cl := s.define(string(key), def)
	co.class.Store(cl)
	return cl, nil
}

// define finds a class, or sends it to the peer. The caller releases it.
func (s *attachment) define(key string, def *ipc.Class) *class {
	t := &s.classes
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.byKey[key]; known != nil {
		known.users.Add(1)
		return known
	}
	if len(t.byAge) >= keptClasses {
		oldest := t.byAge[0]
		t.byAge = t.byAge[1:]
		delete(t.byKey, oldest.key)
		if oldest.users.Add(-1) == 0 {
			oldest.forget()
		}
	}
	cl := &class{s: s, id: t.newNumber(), def: def, key: key}
	if def.Options.Actor != nil && def.Options.Actor.KeepAlive {
		s.madeDetachedActor.Store(true)
	}
	cl.users.Store(2) // the table and the caller
	t.byKey[key], t.byAge = cl, append(t.byAge, cl)
	_, _ = s.out.append(ipc.AppendNumbered(nil, ipc.TypeClass, cl.id, def)) // if this fails, so does the call
	return cl
}

// newNumber returns a free class number, preferably that of a forgotten class. t.mu is held.
func (t *classTable) newNumber() (id uint32) {
	if n := len(t.unused); n > 0 {
		id, t.unused = t.unused[n-1], t.unused[:n-1]
		return id
	}
	t.last++
	return t.last
}

// use adds a user, unless the class has been forgotten.
func (cl *class) use() bool {
	for {
		n := cl.users.Load()
		if n == 0 {
			return false
		}
		if cl.users.CompareAndSwap(n, n+1) {
			return n > 0
		}
	}
}

// release drops a user, and forgets the class after the last one.
func (cl *class) release() {
	if cl.users.Add(-1) == 0 {
		cl.s.classes.mu.Lock()
		defer cl.s.classes.mu.Unlock()
		cl.forget()
	}
}

// forget frees the number of a class without users. The table's mutex is held.
func (cl *class) forget() {
	_, _ = cl.s.out.append(ipc.AppendForget(nil, cl.id)) // a peer that is gone has forgotten it
	cl.s.classes.unused = append(cl.s.classes.unused, cl.id)
}
