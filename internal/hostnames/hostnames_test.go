package hostnames

import (
	"strings"
	"testing"
)

func TestHostsAreNamedOnceAndNotInCommandsOrTables(t *testing.T) {
	id := "12D3KooW" + strings.Repeat("a", 44)
	hosts := Map{id: "gpu3"}
	rest := " died at /p2p/" + id + "; run 'raygo recover " + id + "'\n" + id + "  ALIVE"
	if got := hosts.Add(hosts.Add("peer " + id + rest)); got != "peer "+id+" (host gpu3)"+rest {
		t.Error(got)
	}
}
