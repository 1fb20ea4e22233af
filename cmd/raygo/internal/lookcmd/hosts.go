package lookcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/internal/hostnames"
)

// withHosts returns a function that prints what print does, with host names after the peer IDs.
func withHosts(hosts hostnames.Map, print func(io.Writer)) func(io.Writer) {
	return func(w io.Writer) {
		var text strings.Builder
		print(&text)
		fmt.Fprint(w, hosts.Add(text.String()))
	}
}

// withHostColumn adds the host to a table that has a peer's ID. It comes last, so that the other
// columns keep their positions.
func withHostColumn[R any](hosts hostnames.Map, columns []show.Column[R]) []show.Column[R] {
	find := func(head string) int {
		return slices.IndexFunc(columns, func(c show.Column[R]) bool { return c.Head == head })
	}
	i := find("peer_id")
	if i < 0 || len(hosts) == 0 || find("hostname") >= 0 {
		return columns
	}
	return append(slices.Clip(columns), show.Column[R]{
		Head: "host", Detail: columns[i].Detail, Cell: func(r R) string { return hosts[columns[i].Cell(r)] },
	})
}
