// Package door owns the admission of connections that have not yet shown who they are. Their number
// is bounded, another machine may hold a quarter of them, and the oldest is closed when a new one
// needs its place. So nobody can lock others out by holding silent connections.
//
// A [Port] is an HTTP port behind such a door. Other users and web pages can reach it, so it needs
// a token and a Host header that names this machine. Browsers carry the token in the path, because
// they would send a cookie to every port of the machine. Every user can read a browser's command
// line, so that gets a one-time pass which only this user's processes can redeem.
package door

import (
	"container/list"
	"io"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// grace is how long a connection is left alone in any case: who has something to
// show has shown it by then.
const grace = 250 * time.Millisecond

// shareOf is the part of the room that one address of another machine may take.
const shareOf = 4

// Door is the room in front of a port. It may be used by many goroutines.
type Door struct {
	most int
	stay time.Duration

	mu     sync.Mutex // guards all below
	in     map[any]*list.Element
	order  *list.List // of *stranger, the first to come first
	from   map[netip.Addr]int
	turned int
}

type stranger struct {
	key  any
	addr netip.Addr
	conn io.Closer
	came time.Time
}

// New makes a door with room for so many. Whoever was not taken out after stay is
// taken to be gone.
func New(most int, stay time.Duration) *Door {
	return &Door{
		most: max(most, 1), stay: stay, in: map[any]*list.Element{}, order: list.New(), from: map[netip.Addr]int{},
	}
}

// Room is how many connections may stand in front of a port, of which there may be
// so many: a part of the descriptors that this process may have.
func Room(most, part int) int {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) != nil || l.Cur/uint64(part) > uint64(most) {
		return most
	}
	return int(l.Cur) / part
}

// Enter takes a connection in, known by its key. It reports false if its address,
// that of another machine, has its share. When the room is full who came first has
// to go, after a moment that everybody gets: Enter waits for that.
func (d *Door) Enter(key any, addr netip.Addr, c io.Closer) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leave(key) // of one that ended without a word
	d.forget(time.Now())
	if !addr.IsLoopback() && d.from[addr] >= max(d.most/shareOf, 1) {
		d.turned++
		return false
	}
	for d.order.Len() >= d.most {
		first := d.order.Front().Value.(*stranger)
		if wait := grace - time.Since(first.came); wait > 0 {
			d.mu.Unlock()
			time.Sleep(wait)
			d.mu.Lock()
			continue // it may have shown who it is
		}
		d.leave(first.key)
		_ = first.conn.Close()
		d.turned++
	}
	d.in[key] = d.order.PushBack(&stranger{key, addr, c, time.Now()})
	d.from[addr]++
	return true
}

// Leave takes a connection out that has shown whose it is, or has ended.
func (d *Door) Leave(key any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leave(key)
}

// Turned is how many were turned away.
func (d *Door) Turned() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.turned
}

// forget drops those that must have ended.
func (d *Door) forget(now time.Time) {
	for e := d.order.Front(); e != nil && now.Sub(e.Value.(*stranger).came) > d.stay; e = d.order.Front() {
		d.leave(e.Value.(*stranger).key)
	}
}

func (d *Door) leave(key any) {
	e := d.in[key]
	if e == nil {
		return
	}
	s := d.order.Remove(e).(*stranger)
	delete(d.in, key)
	if d.from[s.addr]--; d.from[s.addr] == 0 {
		delete(d.from, s.addr)
	}
}
