//go:build slow

package main

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

func TestAnAddressNeedsNoPeerID(t *testing.T) {
	f := peersElsewhere(t, 2)
	port := strings.Split(f.Peers()[0].Addrs[0], "/")[4]
	for _, address := range []string{"127.0.0.1:" + port, "/dns4/localhost/tcp/" + port} {
		code, out, errOut := try(t, "list", "nodes", "--format", "json", "--address", address)
		if code != cli.ExitDone || !strings.Contains(out, f.Peers()[0].ID) {
			t.Errorf("%s: exit code %d: %s%s", address, code, out, errOut)
		}
	}
}
