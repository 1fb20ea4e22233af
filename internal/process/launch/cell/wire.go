package cell

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
)

// A message is its length in four bytes, then CBOR. Descriptors come with the first
// byte.
const (
	maxMessage = 16 << 20 // more than the kernel takes as arguments and environment
	maxFiles   = 8
)

// decoding takes any bytes for text: paths, arguments and variables need not be UTF-8.
var decoding = func() cbor.DecMode {
	mode, err := cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid, MaxArrayElements: maxMessage}.DecMode()
	if err != nil {
		panic(err) // the options are constants
	}
	return mode
}()

// send writes a message. Callers take turns.
func send(c *net.UnixConn, v any, fds ...int) error {
	b, err := cbor.Marshal(v)
	if err != nil {
		return err
	}
	b = append(binary.BigEndian.AppendUint32(make([]byte, 0, 4+len(b)), uint32(len(b))), b...)
	return platform.Send(c, b, fds...)
}

// receive reads a message. The descriptors are the caller's to close.
func receive(c *net.UnixConn, v any) (fds []int, err error) {
	head, rights := make([]byte, 4), make([]byte, unix.CmsgSpace(4*maxFiles))
	n, oob, _, _, err := c.ReadMsgUnix(head, rights)
	if err != nil {
		return nil, err
	}
	if oob > 0 {
		if fds, err = descriptors(rights[:oob]); err != nil {
			return nil, err
		}
	}
	defer func() {
		if err != nil {
			closeAll(fds)
			fds = nil
		}
	}()
	if n == 0 {
		return fds, io.EOF
	}
	if _, err = io.ReadFull(c, head[n:]); err != nil {
		return fds, err
	}
	size := binary.BigEndian.Uint32(head)
	if size > maxMessage {
		return fds, fmt.Errorf("a message of %d bytes, more than %d", size, maxMessage)
	}
	b := make([]byte, size)
	if _, err = io.ReadFull(c, b); err != nil {
		return fds, err
	}
	return fds, decoding.Unmarshal(b, v)
}

func descriptors(rights []byte) ([]int, error) {
	messages, err := unix.ParseSocketControlMessage(rights)
	if err != nil {
		return nil, err
	}
	var fds []int
	for i := range messages {
		got, err := unix.ParseUnixRights(&messages[i])
		if err != nil {
			closeAll(fds)
			return nil, err
		}
		fds = append(fds, got...)
	}
	return fds, nil
}

func closeAll(fds []int) {
	for _, fd := range fds {
		_ = unix.Close(fd)
	}
}

// connOf is the connection at a descriptor, which it takes over.
func connOf(fd int) (*net.UnixConn, error) {
	f := os.NewFile(uintptr(fd), "cell")
	defer f.Close()
	c, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	u, ok := c.(*net.UnixConn)
	if !ok {
		return nil, errors.Join(errors.New("the descriptor is not a unix socket"), c.Close())
	}
	return u, nil
}
