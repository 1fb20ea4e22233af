//go:build slow

package host

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/testmode"
)

// relayVariable makes the test's process the relay of its parent.
const relayVariable = "HOST_TEST_RELAY"

// The relay is a process of its own, so that its memory shows. This gives the figure in docs/reference/scale.md.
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
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	t.Logf("the relay of %d peers has %s", len(all), regexp.MustCompile(`VmHWM:.*`).Find(status))
}

func startRelayProcess(t *testing.T) (at peer.AddrInfo, pid int) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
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
