package registry

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// maxReceipts bounds the changes of values that are remembered in case their requests come again. The oldest
// is forgotten first.
const maxReceipts = 1 << 14

// state is what the entries of the log lead to. Only apply changes it.
type state struct {
	founding msg.Founding

	// ratified is true once all peers in reach of a leader have reported their names to this founding.
	ratified bool

	// fence is the highest fencing number so far. Each claim and each change of a value gets a
	// higher one.
	fence uint64

	names  map[msg.Key]claim
	values map[msg.Key]value

	// used is what each user has of the registry's bounds, and total is the sum over all users.
	used  map[string]usage
	total usage

	// receipts has the Count of the answer to each recent change of a value, so that a request
	// which comes again is not applied twice. receiptOrder has the same requests, oldest first.
	receipts     map[requestID]int
	receiptOrder []requestID
}

// claim says which job has a name.
type claim struct {
	job   model.JobID
	fence uint64

	// claimants are the peers whose processes may be about to use the name.
	claimants []string

	// peers are the job's owner, and then the other peers that may have the job. They are asked
	// whether the name is still in use.
	peers []string
}

// value is the bytes under a key, with the number of the change that wrote them.
type value struct {
	data  []byte
	fence msg.Fence
}

// usage counts names, keys of values, and the bytes of those keys and values.
type usage struct{ names, keys, bytes int }

func (u usage) plus(v usage) usage {
	return usage{u.names + v.names, u.keys + v.keys, u.bytes + v.bytes}
}

// requestID names a request among those of all peers.
type requestID struct {
	peer string
	id   uint64
}

func newState() *state {
	return &state{
		names: map[msg.Key]claim{}, values: map[msg.Key]value{}, used: map[string]usage{},
		receipts: map[requestID]int{},
	}
}

func compareKeys(a, b msg.Key) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.User, b.User),
		cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
}

func sortedKeys[T any](m map[msg.Key]T) []msg.Key {
	return slices.SortedFunc(maps.Keys(m), compareKeys)
}

func sizeOf(k msg.Key, data []byte) int { return len(k.Namespace) + len(k.Name) + len(data) }

// The kinds of entry. An entry is its kind and its fields. A number is a varint, and a text or a list has its
// length before it. All this is stored: a change needs a new msg.RegistryVersion.
const (
	foundingEntry = iota + 1
	ratifyEntry
	claimEntry
	valueEntry
	deleteEntry
	receiptEntry
)

// entries is a batch of encoded entries.
type entries []byte

func (b entries) number(n uint64) entries   { return binary.AppendUvarint(b, n) }
func (b entries) text(s string) entries     { return append(b.number(uint64(len(s))), s...) }
func (b entries) bytes(p []byte) entries    { return append(b.number(uint64(len(p))), p...) }
func (b entries) fence(f msg.Fence) entries { return b.number(f.Founding).number(f.Number) }

func (b entries) key(k msg.Key) entries {
	return b.number(uint64(k.Kind)).text(k.User).text(k.Namespace).text(k.Name)
}

func (b entries) texts(list []string) entries {
	b = b.number(uint64(len(list)))
	for _, s := range list {
		b = b.text(s)
	}
	return b
}

func (b entries) founding(f msg.Founding, fence uint64) entries {
	b = b.number(foundingEntry).number(fence).number(f.Generation).number(f.Peers).number(f.ID)
	b = b.number(uint64(len(f.Inherits)))
	for _, last := range f.Inherits {
		b = b.fence(last)
	}
	return b
}

func (b entries) claim(k msg.Key, c claim) entries {
	return b.number(claimEntry).key(k).bytes(c.job[:]).number(c.fence).texts(c.claimants).texts(c.peers)
}

func (b entries) value(k msg.Key, v value) entries {
	return b.number(valueEntry).key(k).bytes(v.data).fence(v.fence)
}

func (b entries) delete(k msg.Key) entries { return b.number(deleteEntry).key(k) }

func (b entries) receipt(r requestID, count int) entries {
	return b.number(receiptEntry).text(r.peer).number(r.id).number(uint64(count))
}

// snapshot returns entries that lead from an empty state to this one.
func (s *state) snapshot() []byte {
	b := entries{}.founding(s.founding, s.fence)
	if s.ratified {
		b = b.number(ratifyEntry)
	}
	for _, k := range sortedKeys(s.names) {
		b = b.claim(k, s.names[k])
	}
	for _, k := range sortedKeys(s.values) {
		b = b.value(k, s.values[k])
	}
	for _, r := range s.receiptOrder {
		b = b.receipt(r, s.receipts[r])
	}
	return b
}

var errEntry = errors.New("an entry of the name registry is truncated, or of an unknown kind")

// apply applies entries. After an error the state is of no use.
func (s *state) apply(b []byte) error {
	r := &reader{rest: b}
	for len(r.rest) > 0 {
		switch r.number() {
		case foundingEntry:
			s.fence, s.ratified = max(s.fence, r.number()), false
			s.founding = msg.Founding{Generation: r.number(), Peers: r.number(), ID: r.number()}
			for range r.length() {
				s.founding.Inherits = append(s.founding.Inherits, r.fence())
			}
		case ratifyEntry:
			s.ratified = true
		case claimEntry:
			k, c := r.key(), claim{job: r.job(), fence: r.number(), claimants: r.texts(), peers: r.texts()}
			s.delete(k)
			s.names[k], s.fence = c, max(s.fence, c.fence)
			s.count(k.User, usage{names: 1})
		case valueEntry:
			k, v := r.key(), value{data: bytes.Clone(r.bytes()), fence: r.fence()}
			s.delete(k)
			s.values[k], s.fence = v, max(s.fence, v.fence.Number)
			s.count(k.User, usage{keys: 1, bytes: sizeOf(k, v.data)})
		case deleteEntry:
			s.delete(r.key())
		case receiptEntry:
			s.addReceipt(requestID{r.text(), r.number()}, int(r.number()))
		default:
			r.fail()
		}
	}
	return r.err
}

func (s *state) delete(k msg.Key) {
	if _, ok := s.names[k]; ok {
		delete(s.names, k)
		s.count(k.User, usage{names: -1})
	}
	if v, ok := s.values[k]; ok {
		delete(s.values, k)
		s.count(k.User, usage{keys: -1, bytes: -sizeOf(k, v.data)})
	}
}

func (s *state) count(user string, change usage) {
	s.total, s.used[user] = s.total.plus(change), s.used[user].plus(change)
	if s.used[user] == (usage{}) {
		delete(s.used, user)
	}
}

func (s *state) addReceipt(r requestID, count int) {
	if len(s.receiptOrder) >= maxReceipts {
		delete(s.receipts, s.receiptOrder[0])
		s.receiptOrder = s.receiptOrder[1:]
	}
	s.receipts[r], s.receiptOrder = count, append(s.receiptOrder, r)
}

// reader decodes entries. After an error it reads zeros.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) fail() { r.rest, r.err = nil, errEntry }

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) length() int {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.fail()
		return 0
	}
	return int(n)
}

func (r *reader) bytes() []byte {
	n := r.length()
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) text() string     { return string(r.bytes()) }
func (r *reader) fence() msg.Fence { return msg.Fence{Founding: r.number(), Number: r.number()} }

func (r *reader) key() msg.Key {
	return msg.Key{Kind: msg.KeyKind(r.number()), User: r.text(), Namespace: r.text(), Name: r.text()}
}

func (r *reader) job() (id model.JobID) {
	copy(id[:], r.bytes())
	return id
}

func (r *reader) texts() (list []string) {
	for range r.length() {
		list = append(list, r.text())
	}
	return list
}
