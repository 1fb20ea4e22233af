package upcmd

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/cmd/raygo/internal/scaler"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
)

func TestOneRefusedMachineDoesNotEndThoseThatAreQueued(t *testing.T) {
	taken := &scaler.Machine{Kept: true}
	s := &up.State{Cluster: scaler.Cluster{
		Min: 2, Pools: []scaler.Pool{{Failures: 1}}, Machines: []*scaler.Machine{taken},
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
	old := &scaler.Machine{Kept: true, Peer: "of the last scaler", Removing: true}
	for _, machines := range [][]*scaler.Machine{nil, {old}} {
		s := &up.State{Cluster: scaler.Cluster{Min: 1, Pools: []scaler.Pool{{}}, Machines: machines}}
		if settled(s, 0) || !settled(s, 2*queueWait) {
			t.Errorf("with %d machines it does not wait, or waits for ever", len(machines))
		}
	}
}
