package mesh

import (
	"strings"
	"testing"
)

func TestHostsAreNamedOnceAndNotInCommands(t *testing.T) {
	id := "12D3KooW" + strings.Repeat("a", 44)
	hosts := map[string]string{id: "gpu3"}
	rest := " died at /p2p/" + id + "; run 'raygo recover " + id + "'"
	if got := withHosts(withHosts("peer "+id+rest, hosts), hosts); got != "peer "+id+" (host gpu3)"+rest {
		t.Error(got)
	}
}
