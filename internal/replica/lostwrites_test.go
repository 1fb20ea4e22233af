package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// reboot restarts a peer without the records that followed its last synced one.
func (p *peer) reboot() {
	p.log, p.off = nil, true
	p.link(Dead)
	synced := len(p.disk)
	for synced > 0 && !p.disk[synced-1].Sync && p.disk[synced-1].Snapshot == nil {
		synced--
	}
	p.short = p.short || synced < len(p.disk)
	p.disk = p.disk[:synced]
}

// shortFollower returns a cluster in which only a has an entry that a and b had committed.
func shortFollower(t *testing.T) (a, b, c *peer) {
	peers := newCluster(t, 3, 0).peers
	a, b, c = peers[0], peers[1], peers[2]
	a.mustWork()
	c.link(Down)
	released := a.write("answered")
	a.run(time.Second)
	if !*released {
		t.Fatal("two of three do not commit")
	}
	b.reboot()
	a.kill()
	b.restart()
	c.link(Up)
	return a, b, c
}

func TestAShortLogElectsNobodyWithoutAllVoters(t *testing.T) {
	a, b, _ := shortFollower(t)
	b.mustWait()
	if got := b.log.WaitsFor(); !slices.Equal(got, []string{"a"}) {
		t.Fatalf("it waits for %v", got)
	}
	b.kill() // it may lack entries after a restart too
	b.restart()
	b.mustWait()
	a.restart()
	a.mustWork()
	a.mustRest(3)
	a.mustWork().kill() // and it is over once the log has caught up
	b.mustWork()
}

func TestAPersonMayOverruleLostWrites(t *testing.T) {
	_, b, _ := shortFollower(t)
	b.mustWait()
	b.seen = nil // what only a had is given up
	b.log.Force()
	b.turn()
	b.mustWork()
}

func TestAllMachinesLosePower(t *testing.T) {
	for n := 1; n <= 3; n++ {
		c := newCluster(t, n, 0)
		c.mustWork()
		for _, p := range c.peers {
			p.reboot()
		}
		c.seen = nil // nobody has it any more
		for _, p := range c.peers {
			p.restart()
		}
		c.mustWork()
		c.mustRest(n)
	}
}

// One machine at a time loses what it had not synced. Nothing that was released may be taken back.
func TestRebootsAmongFaults(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			c := newCluster(t, 3, seed)
			c.mustWork()
			for i := range 30 {
				p := c.peers[c.rng.IntN(3)]
				switch n := c.rng.IntN(5); {
				case p.off:
					p.restart()
				case n == 0 && !slices.ContainsFunc(c.peers, func(q *peer) bool { return q.short || q.alone() }):
					p.reboot()
				case n == 1:
					p.link(Down)
				default:
					p.link(Up)
				}
				for _, p := range c.peers {
					if p.owns() {
						p.write(fmt.Sprint(p.name, i))
					}
				}
				c.run(time.Millisecond << c.rng.IntN(12))
			}
			for _, p := range c.peers {
				if p.off {
					p.restart()
				}
				p.link(Up)
			}
			c.mustWork()
			c.mustRest(3)
		})
	}
}

// alone reports whether the peer is the only voter, so that no other has its entries.
func (p *peer) alone() bool { return p.log != nil && p.log.voters() == 1 && p.log.isVoter(p.log.id) }
