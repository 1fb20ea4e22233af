package upcmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
)

func TestOneRefusedMachineDoesNotEndThoseThatAreQueued(t *testing.T) {
	taken := &autoscaler.Machine{Kept: true}
	s := &up.State{Cluster: autoscaler.Cluster{
		Min: 2, Pools: []autoscaler.Pool{{Failures: 1}}, Machines: []*autoscaler.Machine{taken},
	}}
	if settled(s, 2*queueWait) {
		t.Error("the start is judged before Slurm was asked about the other job")
	}
	taken.State = provider.Queued
	err := reportStart(new(cobra.Command), up.Dir(t.TempDir()), s, true)
	if !settled(s, 2*queueWait) || err == nil || !strings.Contains(err.Error(), "keeps trying") {
		t.Errorf("with one job queued: %v", err)
	}
}

func TestTheStartIsNotJudgedBeforeAMachineWasAskedFor(t *testing.T) {
	old := &autoscaler.Machine{Kept: true, Peer: "of the last scaler", Removing: true}
	for _, machines := range [][]*autoscaler.Machine{nil, {old}} {
		s := &up.State{Cluster: autoscaler.Cluster{Min: 1, Pools: []autoscaler.Pool{{}}, Machines: machines}}
		if settled(s, 0) || !settled(s, 2*queueWait) {
			t.Errorf("with %d machines it does not wait, or waits for ever", len(machines))
		}
	}
}
