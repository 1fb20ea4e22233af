package main

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	raygo "github.com/raygo/raygo/sdk"
)

func TestAPartialTimelineSaysSo(t *testing.T) {
	addr := fakePeer(t, func(ipc.Query) (any, *model.Failure) {
		return ipc.Timeline{Peers: ipc.Asked{Asked: 2, Answered: 1, Missing: []string{"far"}}}, nil
	})
	_, out, errOut := try(t, "timeline", "--all", "--address", addr)
	if !strings.Contains(errOut, "1 of 2 peers answered, not far") || !strings.Contains(out, `"missing":["far"]`) {
		t.Errorf("stdout %q, stderr %q", out, errOut)
	}
}

func TestATimelineSaysWhatWasDropped(t *testing.T) {
	addr := fakePeer(t, func(ipc.Query) (any, *model.Failure) {
		return ipc.Timeline{Dropped: ipc.Dropped{Spans: 7}}, nil
	})
	_, out, errOut := try(t, "timeline", "--all", "--address", addr)
	if !strings.Contains(errOut, "spans: 7") || !strings.Contains(out, `"dropped":{"spans":7}`) {
		t.Errorf("stdout %q, stderr %q", out, errOut)
	}
}

func TestASummaryOfActorsSaysWhatWasDropped(t *testing.T) {
	addr := fakePeer(t, func(ipc.Query) (any, *model.Failure) { return ipc.Rows[ipc.ActorRow]{Forgotten: 7}, nil })
	if _, _, errOut := try(t, "summary", "actors", "--address", addr); !strings.Contains(errOut, "7 older actors") {
		t.Error(errOut)
	}
}

func TestStatusSaysWhatToDoAboutARememberedPeer(t *testing.T) {
	addr := fakePeer(t, func(ipc.Query) (any, *model.Failure) {
		peers := ipc.Asked{Asked: 2, Answered: 1, Missing: []string{"far"}}
		return ipc.ClusterStatus{Nodes: ipc.Rows[ipc.NodeRow]{Peers: peers}}, nil
	})
	if _, out, _ := try(t, "status", "--address", addr); !strings.Contains(out, "recover peers' on a peer):\n far\n") {
		t.Error(out)
	}
}

func TestASummarySaysThatAttemptsWereRetried(t *testing.T) {
	s := look(t)
	if _, err := raygo.Get(s.ctx, onceTask.Remote(s.ctx, "at first")); err != nil {
		t.Fatal(err)
	}
	s.until("the note on retries", func() bool {
		_, _, errOut := try(t, "summary", "tasks")
		return strings.Contains(errOut, "failed and were retried, not counted below: 1")
	})
}
