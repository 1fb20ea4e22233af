package main

import (
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/transcript"
)

func TestRecordHasWhatHappened(t *testing.T) {
	file := filepath.Join(home(t), "peer.txt")
	p := startReady(t, "--record", file)
	socket, err := net.Dial("unix", p.ready.Socket)
	if err != nil {
		t.Fatal(err)
	}
	c := ipc.NewConn(socket.(*net.UnixConn), 0)
	w, _, err := c.Handshake(t.Context(), &ipc.Hello{Role: ipc.RoleDriver, PID: os.Getpid(), Program: "test"})
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
	_ = p.Process.Signal(syscall.SIGTERM)
	p.exit(t, exitStopped)

	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others can read the recording: %v, %v", info.Mode(), err)
	}
	began := false
	err = transcript.Play(f, func(s *transcript.Step) error {
		if e, ok := s.Event.(*msg.JobStarted); ok && e.Job == w.Job {
			began = true
		}
		return nil
	})
	if err != nil || !began {
		t.Errorf("the recording, played again, begins job %s: %v; %v", w.Job, began, err)
	}
}
