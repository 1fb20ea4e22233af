package ipc

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	raygo "github.com/raygo/raygo"
)

// SendWelcome writes the Welcome frame, with the descriptors of the arena and the spool if there are
// any. It must be the first thing written.
func (n *Conn) SendWelcome(w *Welcome, arena *os.File) error {
	b := AppendBody(nil, TypeWelcome, w)
	if arena == nil {
		return n.Send(func(out []byte) []byte { return append(out, b...) })
	}
	fds := []int{int(arena.Fd())}
	if n.spoolFile != nil {
		fds = append(fds, int(n.spoolFile.Fd()))
	}
	if n.passed != nil {
		fds = append(fds, int(n.passed.Fd()))
	}
	_, _, err := n.c.WriteMsgUnix(b, unix.UnixRights(fds...), nil)
	if err != nil {
		return fmt.Errorf("send welcome: %w", err)
	}
	return nil
}

// Handshake speaks the client's side: Hello, then Welcome or the refusal as a
// *raygo.Failure. The file is the job's arena, nil for commands.
func (n *Conn) Handshake(ctx context.Context, h *Hello) (*Welcome, *os.File, error) {
	stop := context.AfterFunc(ctx, func() { _ = n.c.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	if err := n.Send(func(b []byte) []byte { return AppendHello(b, h) }); err != nil {
		return nil, nil, fmt.Errorf("send hello: %w", err)
	}
	var arena *os.File
	for {
		t, p, ok, err := n.next()
		if err != nil {
			return nil, nil, fmt.Errorf("read the answer to hello: %w", err)
		}
		if ok {
			w, err := readWelcome(t, p)
			if err != nil && arena != nil {
				_ = arena.Close()
				arena = nil
			}
			return w, arena, err
		}
		oob := make([]byte, unix.CmsgSpace(2*4))
		got, oobn, _, _, err := n.c.ReadMsgUnix(n.in[n.end:], oob)
		if err != nil || got == 0 {
			return nil, nil, errors.Join(ctx.Err(), fmt.Errorf(
				"the peer closed the connection without an answer to hello: %w", errors.Join(err, ErrClosed)))
		}
		n.end += got
		fds := descriptorsOf(oob[:oobn])
		if len(fds) > 0 {
			unix.CloseOnExec(fds[0])
			arena = os.NewFile(uintptr(fds[0]), "arena")
		}
		if len(fds) > 1 {
			n.mapSpool(fds[1])
		}
	}
}

// readWelcome decodes the peer's answer to a Hello. A refusal is returned as the error, a
// *raygo.Failure.
func readWelcome(t Type, p []byte) (*Welcome, error) {
	switch t {
	case TypeWelcome:
		var w Welcome
		if err := Unmarshal(p, &w); err != nil {
			return nil, err
		}
		return &w, nil
	case TypeRefused:
		var f raygo.Failure
		if err := Unmarshal(p, &f); err != nil {
			return nil, err
		}
		return nil, &f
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
