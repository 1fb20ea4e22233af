package ipc

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// A spool is a small memory file with a copy of the bytes that a worker has not sent yet. The package
// comment has its layout, and says why there is one.
const (
	spoolSize  = 64 << 10
	spoolHead  = 8  // bytes of the head, one number at the start of the file
	lengthBits = 16 // the head's low bits count the spooled bytes; the others say where in the stream they begin
	spoolMost  = spoolSize - spoolHead
	// authorSize is the size of the task ID that follows the spool in its file.
	authorSize = len(model.TaskID{})
)

// OfferSpool makes a spool, which SendWelcome passes on. When the connection ends, Read goes on with
// what the other side has left there. A pipe gets none.
func (n *Conn) OfferSpool() error {
	if n.sock == nil {
		return nil
	}
	f, err := platform.SharedFile("spool", spoolFileSize)
	if err != nil {
		return fmt.Errorf("make a spool: %w", err)
	}
	n.spoolFile = f
	return nil
}

// mapSpool takes the spool that came with the Welcome. Without one Keep is only slower.
func (n *Conn) mapSpool(fd int) {
	spool, err := unix.Mmap(fd, 0, int(spoolFileSize), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	_ = unix.Close(fd)
	if err == nil {
		n.mu.Lock()
		n.spool = spool
		n.mu.Unlock()
	}
}

// SetAuthor tells the other side that output is of this task from now on. The pipes must be empty.
func (n *Conn) SetAuthor(task model.TaskID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.spool != nil && n.err == nil {
		copy(n.spool[spoolSize:], task[:])
	}
}

// Author returns what the other side has last given to SetAuthor, or zero. It reports false if there is no spool,
// or no longer. Any goroutine may call it.
func (n *Conn) Author() (task model.TaskID, ok bool) {
	if n.spoolFile == nil {
		return task, false
	}
	_, err := n.spoolFile.ReadAt(task[:], spoolSize)
	return task, err == nil
}

// Keep makes sure that the other side gets all frames so far, even if this process dies next. It
// copies them to the spool. If there is none, or they do not fit, it waits until they are sent.
func (n *Conn) Keep() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for tried := false; n.err == nil; tried = true {
		switch {
		case n.writing: // how much of its batch will be left is not known yet
			n.more.Wait()
		case len(n.out) == 0:
			return nil
		case n.spool != nil && len(n.out) <= spoolMost:
			n.copyToSpool()
			return nil
		case !tried:
			n.flushLocked()
		default:
			n.wake()
			n.more.Wait()
		}
	}
	return n.err
}

// copyToSpool copies what is not there yet. The process may be killed at any point, so the head never
// covers bytes that are being written. mu is held.
func (n *Conn) copyToSpool() {
	head := (*atomic.Uint64)(unsafe.Pointer(&n.spool[0]))
	from := n.sent << lengthBits
	have := head.Load() - from
	if have > uint64(len(n.out)) { // the spool is of an earlier position
		head.Store(from)
		have = 0
	}
	copy(n.spool[spoolHead+have:], n.out[have:])
	head.Store(from | uint64(len(n.out)))
}

// readSpool reads the bytes that follow those that were received, if the spool has any. The other
// side is not trusted: at worst they are frames that it could have sent.
func (n *Conn) readSpool(b []byte) int {
	var raw [spoolHead]byte
	if _, err := n.spoolFile.ReadAt(raw[:], 0); err != nil {
		return 0
	}
	head := binary.NativeEndian.Uint64(raw[:])
	length := min(head%(1<<lengthBits), spoolMost)
	skip := (n.received<<lengthBits - head>>lengthBits<<lengthBits) >> lengthBits
	if skip >= length {
		return 0
	}
	got, _ := n.spoolFile.ReadAt(b[:min(uint64(len(b)), length-skip)], int64(spoolHead+skip))
	return got
}
