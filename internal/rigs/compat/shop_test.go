//go:build slow

package compat

import (
	"strings"
	"testing"
)

// shop runs a command of testdata/shop, and then of shop.py with the release's package.
func (m *machine) shop(program, command string) (outputs []string) {
	m.t.Helper()
	outputs = append(outputs, m.invoke(release.command(program), command).run(m.t))
	if *python != "" {
		script := m.invoke(*python, "testdata/shop.py", command)
		script.env = append(script.env, release.pythonPath())
		outputs = append(outputs, script.run(m.t))
	}
	return outputs
}

// The results are random, so equal ones come from the cache.
func TestReleasedProgramsFindTheirCachedResults(t *testing.T) {
	needsRelease(t, withCache)
	holder, old := newMachine(t, release), newMachine(t, release)
	key := holder.path("key")
	holder.raygo("cluster", "create", key)
	holder.start("--cluster-key", key)
	results := func(m *machine) string { return strings.Join(m.shop("shop", "cached"), "") }
	want := results(holder)
	holder.stop()

	holder.of = checkout
	holder.start("--cluster-key", key)
	if listed := holder.raygo("cache"); !strings.Contains(listed, "main.draw") {
		t.Errorf("raygo cache does not list the function:\n%s", listed)
	}
	equal(t, "the results at the upgraded peer", results(holder), want)
	if isAtLeast(oldestAdmitted) {
		old.start("--cluster-key", key, "--bootstrap", holder.ready.Addrs[0])
		meet(t, holder, old)
		equal(t, "the results at an old peer beside it", results(old), want)
	}
}

func TestAnUpgradedActorKeepsItsStateAndItsCode(t *testing.T) {
	needsRelease(t, withCache)
	build := []string{"go", "build", "-ldflags=-s -X main.price=2", "-o", release.command("dearer")}
	invocation{dir: release.tree, args: append(build, "./internal/programs/shop")}.run(t)
	m := newMachine(t, release)
	sell := func(program, command, want string) {
		t.Helper()
		for _, sales := range m.shop(program, command) {
			equal(t, "the sales", sales, want+"\n")
		}
	}
	m.start()
	sell("shop", "sell", "1")
	sell("dearer", "upgrade", "12")
	m.kill() // The log then has the upgrade's entries, and not only a snapshot.

	m.of = checkout
	m.start()
	sell("shop", "sell", "122")
}

// The owner keeps nothing private, so each version has a peer besides.
func TestDirectCallsPassBetweenTheVersions(t *testing.T) {
	needsNeighbour(t)
	all := []*machine{newMachine(t, release), newMachine(t, checkout), newMachine(t, release), newMachine(t, checkout)}
	key := all[0].path("key")
	all[0].raygo("cluster", "create", key)
	all[0].start("--cluster-key", key)
	for _, m := range all[1:] {
		m.start("--cluster-key", key, "--bootstrap", all[0].ready.Addrs[0])
	}
	meet(t, all...)
	for _, owner := range all[:2] {
		out := owner.invoke(release.command("shop"), "direct", all[2].ready.ID, all[3].ready.ID).run(t)
		equal(t, "the program printed", out, strings.Repeat("30 <nil>\n", 4))
	}
}
