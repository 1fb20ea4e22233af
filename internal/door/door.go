// Package door limits connections that have not yet authenticated. Their number is bounded, one remote machine may
// hold at most a quarter of them, and the oldest is closed to make room for a new one. So nobody can lock others out
// by holding idle connections.
//
// A [Port] is an HTTP port with this limit. Other users and web pages can reach it, so it requires a token and a
// Host header that names this machine. Browsers send the token in the URL path, because they would send a cookie to
// every port of the machine. Every user can read a browser's command line, so a browser is started with a one-time
// pass, which only this user's processes can redeem.
package door

import (
	"container/list"
	"io"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// grace is how long a new connection is safe from being closed. That is enough to authenticate.
const grace = 250 * time.Millisecond

// One remote address may take 1/shareOf of a Door's places.
const shareOf = 4

// Door limits the unauthenticated connections of a port. It is safe for concurrent use.
type Door struct {
	// most is how many connections may be inside at once.
	most int

	// stay is the age at which a connection is taken to have ended. It is then forgotten, not
	// closed.
	stay time.Duration

	mu sync.Mutex // guards all below

	// in finds a connection's element of order by its key.
	in map[any]*list.Element

	order *list.List // of *stranger, oldest first

	// from counts the connections inside by their remote address.
	from map[netip.Addr]int

	// turned counts the connections that were refused or closed.
	turned int
}

// stranger is a connection that has not authenticated yet. came is when it entered.
type stranger struct {
	key  any
	addr netip.Addr
	conn io.Closer
	came time.Time
}

// New makes a Door for up to most connections. A connection that has not left after stay is assumed
// to have ended.
func New(most int, stay time.Duration) *Door {
	return &Door{
		most: max(most, 1), stay: stay, in: map[any]*list.Element{}, order: list.New(), from: map[netip.Addr]int{},
	}
}

// Room returns most, or 1/part of the process's limit on file descriptors if that is less.
func Room(most, part int) int {
	var l unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &l) != nil || l.Cur/uint64(part) > uint64(most) {
		return most
	}
	return int(l.Cur) / part
}

// Enter adds a connection under key. It reports false if a remote address has used up its share. If
// the Door is full, Enter closes the oldest connection, after waiting for its grace period to end.
func (d *Door) Enter(key any, addr netip.Addr, c io.Closer) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leave(key) // an earlier connection with this key may have ended unnoticed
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

// Leave removes a connection that has authenticated or ended.
func (d *Door) Leave(key any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.leave(key)
}

// Turned counts the connections that were refused or closed.
func (d *Door) Turned() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.turned
}

// forget drops connections that are older than stay.
func (d *Door) forget(now time.Time) {
	for e := d.order.Front(); e != nil && now.Sub(e.Value.(*stranger).came) > d.stay; e = d.order.Front() {
		d.leave(e.Value.(*stranger).key)
	}
}

// leave removes the connection under key, if there is one, without closing it. The caller holds
// d.mu.
func (d *Door) leave(key any) {
	e := d.in[key]
	if e == nil {
		return
	}
	s := d.order.Remove(e).(*stranger)
	delete(d.in, key)
	d.from[s.addr]--
	if d.from[s.addr] == 0 {
		delete(d.from, s.addr)
	}
}
