package up

import (
	"context"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/ipc"
)

// longQueue is a provider whose machines never start.
type longQueue struct {
	provider.Provider
	asked int
}

func (q *longQueue) Look(_ context.Context, machines []provider.Machine) (map[string]provider.State, error) {
	q.asked++
	return map[string]provider.State{machines[0].Name: provider.Queued}, nil
}

func TestSlurmIsAskedRarelyAboutAJobThatStaysQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, queue := &State{Config: Config{Slurm: true}}, new(longQueue)
		s.Machines = []*autoscaler.Machine{{Machine: provider.Machine{Name: "m"}}}
		l := newLoop(Dir(t.TempDir()), s, io.Discard)
		l.from = queue
		for range time.Hour / time.Second {
			l.pollProvider(t.Context())
			if l.polling {
				(<-l.results)()
			}
			time.Sleep(time.Second)
		}
		l.calls.Wait()
		if queue.asked < 60 || queue.asked > 70 {
			t.Errorf("squeue ran %d times in an hour, and should about once a minute", queue.asked)
		}
	})
}

func TestANewMachineIsToldWhereTheClusterIsNow(t *testing.T) {
	l := newLoop(Dir(t.TempDir()), &State{Peer: "laptop", PeerAddrs: []string{"at home"}}, io.Discard)
	machine := map[string]string{machineLabel: "m"}
	l.followAddrs([]ipc.NodeRow{
		{PeerID: "a", State: "DEAD", Labels: machine, Addrs: []string{"nowhere"}},
		{PeerID: "b", State: "ALIVE", Labels: machine, Addrs: []string{"in the rack"}},
		{PeerID: "laptop", State: "ALIVE", Addrs: []string{"at work"}},
	})
	if want := []string{"at work", "in the rack"}; !slices.Equal(l.joinAddrs, want) {
		t.Errorf("it is told %q, want %q", l.joinAddrs, want)
	}
}
