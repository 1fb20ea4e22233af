package ipc

import (
	"encoding/binary"
	"os"

	"golang.org/x/sys/unix"
)

// The claims follow the author in the spool's file. The package comment says what they mean.
const (
	workerClaimAt = int64(spoolSize + authorSize)
	peerClaimAt   = workerClaimAt + 8
	spoolFileSize = peerClaimAt + 8

	// maxUnclaimed bounds the Executes that the peer remembers. A worker that is further behind has stopped reading.
	maxUnclaimed = 1024
)

// Executes numbers the Execute frames of one connection, so that the peer can take tasks back without the worker's
// help. The zero value is ready for use. It is not safe for concurrent use.
type Executes struct {
	// sent is the number of the last Execute, and taken that of the last one which the peer has claimed.
	sent, taken uint64
	// marks is a ring of the latest ones. Number n is at index (n-1) % maxUnclaimed.
	marks []Mark
}

// Add counts an Execute that is being sent.
func (e *Executes) Add(m Mark) {
	if len(e.marks) < maxUnclaimed {
		e.marks = append(e.marks, m)
	} else {
		e.marks[e.sent%maxUnclaimed] = m
	}
	e.sent++
}

// TakeBack claims all Executes that the worker has not, and returns their marks in order. The worker will neither
// begin nor return them. TakeBack never waits. If it reports false, it has taken nothing, and only a Recall helps.
// conn may be nil.
func (e *Executes) TakeBack(conn *Conn) (marks []Mark, ok bool) {
	if conn == nil || conn.spoolFile == nil {
		return nil, false
	}
	file := conn.spoolFile
	if setLock(file, unix.F_WRLCK) != nil {
		return nil, false
	}
	defer func() { _ = setLock(file, unix.F_UNLCK) }() // It fails only for a closed file, which has no locks.
	var word [8]byte
	if _, err := file.ReadAt(word[:], workerClaimAt); err != nil {
		return nil, false
	}
	claimed := binary.NativeEndian.Uint64(word[:])
	if claimed == 0 || claimed > e.sent || e.sent-claimed > maxUnclaimed {
		return nil, false
	}
	binary.NativeEndian.PutUint64(word[:], e.sent)
	if _, err := file.WriteAt(word[:], peerClaimAt); err != nil {
		return nil, false
	}
	for n := max(claimed, e.taken); n < e.sent; n++ {
		marks = append(marks, e.marks[n%maxUnclaimed])
	}
	e.taken = e.sent
	return marks, true
}

// setLock takes or releases this process's POSIX lock on a whole file, without waiting.
func setLock(file *os.File, kind int16) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	lock := func(fd uintptr) { err = unix.FcntlFlock(fd, unix.F_SETLK, &unix.Flock_t{Type: kind}) }
	if closed := raw.Control(lock); closed != nil {
		return closed
	}
	return err
}
