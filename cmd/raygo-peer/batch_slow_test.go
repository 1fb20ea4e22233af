//go:build slow

package main

import (
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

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
