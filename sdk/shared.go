package raygo

import (
	"container/list"
	"reflect"
	"strings"
	"sync"
	"time"
	"unsafe"

	"github.com/raygo/raygo/internal/model"
)

// Shared is a read-only value of any type that a worker decodes once, and gives to all its tasks. Use it as the
// type of a parameter for a large table that many tasks read, and pass the table's ref with [AsShared]:
//
//	func lookup(ctx context.Context, prices raygo.Shared[map[string]int], item string) (int, error) {
//		return prices.Value[item], nil
//	}
//
//	Lookup.RemoteArgs(ctx, raygo.AsShared(table), raygo.Val("nail"))
//
// Do not change the value: later tasks of the same worker would see that. You may keep it. Each worker has its own
// copy, so for a slice of numbers a [View] needs less memory. A Shared inside another value is an ordinary copy.
type Shared[T any] struct{ Value T }

// AsShared returns a ref to the same object, whose value a worker decodes only once: as an argument, or in Get.
func AsShared[T any](ref Ref[T]) Ref[Shared[T]] { return Ref[Shared[T]]{h: ref.h} }

// isShared reports whether t is a Shared, and not a type that embeds one.
func isShared(t reflect.Type) bool {
	return t.PkgPath() == sdkPackage && strings.HasPrefix(t.Name(), "Shared[")
}

// A worker keeps the tables of its latest task whatever their size, and others up to these limits. Sizes are those
// of the encoded values. It forgets a table that no task has asked for during tableLife.
const (
	maxTableBytes = 256 << 20
	maxTables     = 1024
	tableLife     = time.Minute
)

// tables has the Shared values that a worker has decoded.
type tables struct {
	mu    sync.Mutex
	byKey map[tableKey]*list.Element
	// byUse has each *keptTable, the least recently used first. bytes is the sum of their sizes.
	byUse list.List
	bytes uint64
	// expiry calls expire. It is nil if no call is due.
	expiry *time.Timer
}

type tableKey struct {
	object model.ObjectID
	typ    reflect.Type
}

type keptTable struct {
	tableKey
	value reflect.Value
	size  uint64
	// user is the last task that had the table as an argument, or after a Get the task that made it. used is
	// the time of that.
	user model.TaskID
	used time.Time
}

// load stores the value of an object at p, for a user. If the worker lacks it, decode has to do that, and to
// return the encoded size.
func (ts *tables) load(
	user model.TaskID, id model.ObjectID, c *codec, p unsafe.Pointer, decode func() (uint64, error),
) error {
	key, at := tableKey{id, c.typ}, reflect.NewAt(c.typ, p).Elem()
	if value, isKept := ts.use(key, user); isKept {
		at.Set(value)
		return nil
	}
	size, err := decode()
	if err != nil {
		return err
	}
	value := reflect.New(c.typ).Elem()
	value.Set(at)
	ts.keep(&keptTable{tableKey: key, value: value, size: size, user: user, used: time.Now()})
	return nil
}

func (ts *tables) use(key tableKey, user model.TaskID) (value reflect.Value, isKept bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	element := ts.byKey[key]
	if element == nil {
		return value, false
	}
	t := element.Value.(*keptTable)
	t.user, t.used = user, time.Now()
	ts.byUse.MoveToBack(element)
	return t.value, true
}

func (ts *tables) keep(t *keptTable) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.byKey[t.tableKey] != nil { // Another goroutine was quicker.
		return
	}
	if ts.byKey == nil {
		ts.byKey = map[tableKey]*list.Element{}
	}
	ts.byKey[t.tableKey] = ts.byUse.PushBack(t)
	ts.bytes += t.size
	if ts.expiry == nil {
		ts.expiry = time.AfterFunc(tableLife, ts.expire)
	}
}

// trim applies the limits, and spares the tables of one task. It is called when that has all its arguments, so
// that none is dropped just before its use.
func (ts *tables) trim(spared model.TaskID) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.dropWhile(func(t *keptTable) bool {
		return t.user != spared && (ts.bytes > maxTableBytes || len(ts.byKey) > maxTables)
	})
}

func (ts *tables) expire() {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.dropWhile(func(t *keptTable) bool { return time.Since(t.used) >= tableLife })
	if oldest := ts.byUse.Front(); oldest != nil {
		ts.expiry.Reset(tableLife - time.Since(oldest.Value.(*keptTable).used))
	} else {
		ts.expiry = nil
	}
}

// dropWhile forgets tables, from the least recently used on. mu is held.
func (ts *tables) dropWhile(goes func(*keptTable) bool) {
	for oldest := ts.byUse.Front(); oldest != nil && goes(oldest.Value.(*keptTable)); oldest = ts.byUse.Front() {
		t := ts.byUse.Remove(oldest).(*keptTable)
		delete(ts.byKey, t.tableKey)
		ts.bytes -= t.size
	}
}
