package launch

import (
	"net"
	"os"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

// wires are the descriptors between the peer and one worker.
type wires struct {
	// conn is the peer's end of the worker's connection.
	conn *net.UnixConn
	// out and err are the ends from which the peer reads the worker's stdout and stderr.
	out, err *os.File
	// null is the worker's stdin, and sock its end of the connection.
	null, sock *os.File
	// outWrite and errEnd are the worker's stdout and stderr.
	outWrite, errEnd *os.File
}

func openWires() (*wires, error) {
	w := &wires{}
	if err := w.open(); err != nil {
		w.closeAll()
		return nil, err
	}
	return w, nil
}

func (w *wires) open() (err error) {
	if w.null, err = os.Open(os.DevNull); err != nil {
		return err
	}
	if w.out, w.outWrite, err = pipe(); err != nil {
		return err
	}
	if w.err, w.errEnd, err = pipe(); err != nil {
		return err
	}
	w.conn, w.sock, err = platform.SocketPair()
	return err
}

// pipe gives a reading end for the netpoller and a blocking writing end.
func pipe() (r, w *os.File, err error) {
	if r, w, err = os.Pipe(); err != nil {
		return nil, nil, err
	}
	return r, w, unix.SetNonblock(int(w.Fd()), false)
}

// theirs are the worker's descriptors 0 to 3.
func (w *wires) theirs() []*os.File { return []*os.File{w.null, w.outWrite, w.errEnd, w.sock} }

func (w *wires) closeTheirs() {
	for _, f := range w.theirs() {
		if f != nil {
			_ = f.Close()
		}
	}
}

func (w *wires) closeAll() {
	w.closeTheirs()
	for _, f := range []*os.File{w.out, w.err} {
		if f != nil {
			_ = f.Close()
		}
	}
	if w.conn != nil {
		_ = w.conn.Close()
	}
}
