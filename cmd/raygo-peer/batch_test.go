package main

import (
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"testing"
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
