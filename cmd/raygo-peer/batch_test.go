package main

import (
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestNohupIsRespected(t *testing.T) {
	home(t)
	signal.Ignore(syscall.SIGHUP) // as nohup does before it runs its command
	p := startReady(t)
	signal.Reset(syscall.SIGHUP)
	status, err := os.ReadFile("/proc/" + strconv.Itoa(p.Process.Pid) + "/status")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "SigIgn:\t")
	if ignored, _ := strconv.ParseUint(rest[:16], 16, 64); ignored&(1<<(syscall.SIGHUP-1)) == 0 {
		t.Error("the peer has stopped ignoring SIGHUP")
	}
	_ = p.Process.Signal(syscall.SIGTERM)
	p.exit(t, exitStopped)
}

func TestASocketThatWasRemovedComesBack(t *testing.T) {
	dir := home(t)
	p := startReady(t)
	if err := os.RemoveAll(filepath.Join(dir, "raygo")); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(testTimeout); ; time.Sleep(50 * time.Millisecond) {
		c, err := net.Dial("unix", p.ready.Socket)
		if err == nil {
			c.Close()
			break
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
	_ = p.Process.Signal(syscall.SIGTERM)
	p.exit(t, exitStopped)
	if _, err := os.Stat(p.ready.Socket); !os.IsNotExist(err) {
		t.Errorf("the socket is still there: %v", err)
	}
}
