//go:build slow

package host

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/raygo/raygo/internal/testmode"
)

// relayVariable makes the test's process the relay of its parent.
const relayVariable = "HOST_TEST_RELAY"

// The relay is a process of its own, so that its memory shows. This gives the figures in docs/reference/scale.md.
func TestOneRelayConnectsEveryPairOfManyPeers(t *testing.T) {
	testmode.OnlyLinux(t, "/proc")
	if os.Getenv(relayVariable) != "" {
		hub := relaying(t, start(t, "", nil), everybody{})
		fmt.Printf("%s/p2p/%s\n", hub.Addrs()[0], hub.ID())
		_, _ = io.Copy(io.Discard, os.Stdin)
		return
	}
	hub, pid := startRelayProcess(t)
	var all []*Host
	for range testmode.Size(32, 100) {
		h := relaying(t, start(t, "", dialsOnly), everybody{})
		h.SetStreamHandler(echoProtocol, echo)
		join(t, h, hub)
		var calls sync.WaitGroup
		for _, earlier := range all {
			calls.Go(func() {
				join(t, h, info(earlier))
				if _, err := ask(h, earlier.ID()); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		all = append(all, h)
	}
	for _, h := range all {
		if r := h.Reachability(); r.Relayed != len(all)-1 {
			t.Fatalf("one of %d peers has %d relayed connections", len(all), r.Relayed)
		}
	}
	t.Logf("the relay of %d peers has %s", len(all), peakMemory(pid))
}

func TestOneRelayCarriesManyTransfers(t *testing.T) {
	testmode.OnlyLinux(t, "/proc")
	hub, pid := startRelayProcess(t)
	all := make([]*Host, testmode.Size(12, 100))
	for i := range all {
		all[i] = relaying(t, start(t, "", dialsOnly), everybody{})
		all[i].SetStreamHandler(sinkProtocol, sink)
		join(t, all[i], hub)
	}
	for _, receivers := range []int{1, 10} {
		sendAtOnce(t, all, receivers, 5<<20)
		t.Logf("after %d transfers at once, the relay has %s", len(all)*receivers, peakMemory(pid))
	}
}

func peakMemory(pid int) []byte {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return regexp.MustCompile(`VmHWM:.*`).Find(status)
}

const sinkProtocol = "/test/sink"

// sink closes a stream when it has read all of it.
func sink(s network.Stream) {
	_, _ = io.Copy(io.Discard, s)
	_ = s.Close()
}

// sendAtOnce has each host divide size bytes among so many receivers.
func sendAtOnce(t *testing.T, all []*Host, receivers, size int) {
	data := make([]byte, size)
	var sends []func() error
	for i, from := range all {
		for k := range receivers {
			to := all[(i+k+1)%len(all)]
			join(t, from, info(to))
			s, err := from.NewStream(t.Context(), to.ID(), sinkProtocol)
			if err == nil {
				_, err = s.Write(data[:1]) // Only this opens the stream.
			}
			if err != nil {
				t.Fatal(err)
			}
			sends = append(sends, func() error {
				_, writeErr := s.Write(data[:size/receivers])
				closeErr := s.CloseWrite()
				_, readErr := io.ReadAll(s)
				return errors.Join(writeErr, closeErr, readErr, s.Close())
			})
		}
	}
	var transfers errgroup.Group
	for _, send := range sends {
		transfers.Go(send)
	}
	if err := transfers.Wait(); err != nil {
		t.Error(err)
	}
}

func startRelayProcess(t *testing.T) (at peer.AddrInfo, pid int) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestOneRelayConnectsEveryPairOfManyPeers$")
	cmd.Env = append(os.Environ(), relayVariable+"=1")
	_, err := cmd.StdinPipe() // It ends with this process.
	check(err)
	out, err := cmd.StdoutPipe()
	check(err)
	check(cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	line, err := bufio.NewReader(out).ReadString('\n')
	check(err)
	hub, err := peer.AddrInfoFromString(strings.TrimSpace(line))
	check(err)
	return *hub, cmd.Process.Pid
}
