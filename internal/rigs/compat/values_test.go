//go:build slow

package compat

import (
	"strings"
	"testing"
)

// What testdata/values prints of rows that are right, with and without the field that CBOR leaves out.
const wholeRows, rowsInCBOR = `[true "secret"]`, `[true ""]`

func (m *machine) values(build version, args ...string) string {
	m.t.Helper()
	return m.invoke(append([]string{build.command("values")}, args...)...).run(m.t)
}

func TestGoBuildsOfBothVersionsExchangeValues(t *testing.T) {
	needsNeighbour(t)
	for _, v := range []struct {
		version
		program string
	}{{release, "./internal/programs/values"}, {checkout, "./internal/rigs/compat/testdata/values"}} {
		invocation{dir: v.tree, args: append(goBuild(v.version), v.program)}.run(t)
	}
	mixed := rowsInCBOR
	if isAtLeast("0.5.0") {
		mixed = wholeRows
	}
	m := newMachine(t, release)
	call := func(build version, want string, args ...string) {
		t.Helper()
		equal(t, "the rows", m.values(build, append([]string{"call"}, args...)...), strings.Repeat(want, 3))
	}
	take := func(left, want string) {
		t.Helper()
		equal(t, "a job's rows", m.values(checkout, strings.Fields("take "+left)...), want)
	}

	m.start()
	call(release, mixed, "old at the old peer")
	call(checkout, mixed, "old at the old peer", "by-value")
	call(checkout, wholeRows, "new at the old peer")
	call(release, mixed, "new at the old peer", "by-value")
	leftByOld, leftByNew := m.values(release, "leave"), m.values(checkout, "leave")
	take(leftByOld, mixed)
	m.stop()

	m.of = checkout
	m.start()
	take(leftByOld, mixed)
	take(leftByNew, wholeRows)
	call(release, mixed, "old")
	call(checkout, mixed, "old")
	call(checkout, wholeRows, "new")
	call(checkout, wholeRows, "new") // from another job
	call(release, mixed, "new")
}
