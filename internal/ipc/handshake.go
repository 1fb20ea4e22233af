package ipc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// SendWelcome writes the Welcome frame, with the descriptors of the arena, the overflow and the spool
// if there are any. It must be the first thing written.
func (n *Conn) SendWelcome(w *Welcome, arena *os.File) error {
	w.Overflow = n.overflow != nil
	b := AppendBody(nil, TypeWelcome, w)
	if arena == nil {
		return n.Send(func(out []byte) []byte { return append(out, b...) })
	}
	fds := []int{int(arena.Fd())}
	if w.Overflow {
		fds = append(fds, int(n.overflow.Fd()))
	}
	if n.spoolFile != nil {
		fds = append(fds, int(n.spoolFile.Fd()))
	}
	if n.passed != nil {
		fds = append(fds, int(n.passed.Fd()))
	}
	if err := platform.Send(n.c, b, fds...); err != nil {
		return fmt.Errorf("send welcome: %w", err)
	}
	return nil
}

// Handshake speaks the client's side: Hello, then Welcome or the refusal as a
// *model.Failure. The file is the job's arena, nil for commands.
func (n *Conn) Handshake(ctx context.Context, h *Hello) (*Welcome, *os.File, error) {
	stop := context.AfterFunc(ctx, func() { _ = n.c.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	hello := *h
	hello.Parts, n.joins = true, true
	if err := n.sendHello(&hello); err != nil {
		return nil, nil, fmt.Errorf("send hello: %w", err)
	}
	var fds []int
	defer func() {
		for _, unused := range fds {
			_ = unix.Close(unused)
		}
	}()
	for {
		t, p, ok, err := n.next()
		if err != nil {
			return nil, nil, fmt.Errorf("read the answer to hello: %w", err)
		}
		if ok {
			w, err := readWelcome(t, p)
			if err != nil || len(fds) == 0 {
				return w, nil, err
			}
			arena := os.NewFile(uintptr(fds[0]), "arena")
			fds = n.adopt(w, fds[1:])
			return w, arena, nil
		}
		more, err := n.fillWithDescriptors()
		if err != nil {
			return nil, nil, errors.Join(ctx.Err(), fmt.Errorf(
				"the peer closed the connection without an answer to hello: %w", errors.Join(err, ErrClosed)))
		}
		fds = append(fds, more...)
	}
}

// sendHello writes the first frame. A peer on Linux looks up a driver's program. Elsewhere the driver sends it along.
func (n *Conn) sendHello(h *Hello) error {
	if platform.IsLinux || n.sock == nil || h.Role != RoleDriver || h.Attach != "" {
		return n.Send(func(b []byte) []byte { return AppendHello(b, h) })
	}
	if h.Python != nil {
		return platform.Send(n.c, AppendHello(nil, h), h.Python.Bundle)
	}
	self, err := platform.OpenSelf()
	if err != nil {
		return fmt.Errorf("open this program: %w", err)
	}
	defer self.Close()
	return platform.Send(n.c, AppendHello(nil, h), int(self.Fd()))
}

// ReceiveProgram waits for the first bytes of a connection, which Read then returns. It gives the executable or the
// bundle that has come with them, or nil. The caller closes that.
//
// On Linux it takes none: workers are shown their program's file, so an isolated process must not choose that.
func (n *Conn) ReceiveProgram() (program *os.File, err error) {
	if platform.IsLinux {
		return nil, nil
	}
	fds, err := n.fillWithDescriptors()
	for _, fd := range fds {
		if program == nil {
			program = os.NewFile(uintptr(fd), "program")
		} else {
			_ = unix.Close(fd)
		}
	}
	return program, err
}

// fillWithDescriptors reads once into the buffer, and returns the descriptors that came.
func (n *Conn) fillWithDescriptors() ([]int, error) {
	const most = 4
	oob := make([]byte, unix.CmsgSpace(most*4))
	got, oobn, _, _, err := n.c.ReadMsgUnix(n.in[n.end:], oob)
	if err != nil || got == 0 {
		return nil, cmp.Or(err, io.EOF)
	}
	n.end += got
	n.received += uint64(got)
	fds := descriptorsOf(oob[:oobn])
	for _, fd := range fds {
		unix.CloseOnExec(fd)
	}
	return fds, nil
}

// adopt takes the descriptors that follow the arena's, and returns those that it has no use for.
func (n *Conn) adopt(w *Welcome, fds []int) []int {
	if w.Overflow && len(fds) > 0 {
		n.overflow = os.NewFile(uintptr(fds[0]), "overflow")
		fds = fds[1:]
	}
	if len(fds) > 0 {
		n.mapSpool(fds[0])
		fds = fds[1:]
	}
	return fds
}

// PassOverflow has SendWelcome pass the job's overflow, unless f is nil. The Hello must have asked for it.
func (n *Conn) PassOverflow(f *os.File) { n.overflow = f }

// Overflow returns the file on disk that Handshake received, or nil. The caller closes it. It has the
// values that found no memory: their offsets are Welcome.ArenaSize plus their offsets in this file.
func (n *Conn) Overflow() *os.File { return n.overflow }

// readWelcome decodes the peer's answer to a Hello. A refusal is returned as the error, a
// *model.Failure.
func readWelcome(t Type, p []byte) (*Welcome, error) {
	switch t {
	case TypeWelcome:
		var w Welcome
		if err := Unmarshal(p, &w); err != nil {
			return nil, err
		}
		return &w, nil
	case TypeRefused:
		var f model.Failure
		if err := Unmarshal(p, &f); err != nil {
			return nil, err
		}
		return nil, explainRefusal(&f)
	default:
		return nil, fmt.Errorf("%w: the answer to hello is a frame of type %d", ErrFrame, t)
	}
}

// descriptorsOf returns the descriptors of a control message.
func descriptorsOf(oob []byte) []int {
	msgs, _ := unix.ParseSocketControlMessage(oob) // there are none after an error
	for i := range msgs {
		if fds, err := unix.ParseUnixRights(&msgs[i]); err == nil {
			return fds
		}
	}
	return nil
}
