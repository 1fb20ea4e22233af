package behaviours

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var idOfGroup = raygo.Func1(idOfGroupFn)

func idOfGroupFn(ctx context.Context, g *raygo.Group) (string, error) { return g.ID(), g.Ready(ctx) }

var callsChild = raygo.Func1(callsChildFn)

func callsChildFn(ctx context.Context, g *raygo.Group) (string, error) {
	elsewhere := idOfGroup.Options(raygo.OutsideGroup(), raygo.PendingTimeout(10*time.Millisecond)).Remote(ctx, g)
	if _, err := raygo.Get(ctx, elsewhere); err == nil {
		return "", errors.New("a child outside the group found a CPU")
	}
	return raygo.Get(ctx, idOfGroup.Remote(ctx, g))
}

func TestTasksRunInAGroupUntilItIsRemoved(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	if _, err := raygo.Reserve(ctx, raygo.GroupPack, raygo.Bundle{"CPU": 0}); err == nil {
		t.Error("an empty bundle was taken")
	}
	g, err := raygo.Reserve(ctx, raygo.GroupStrictPack, raygo.Bundle{"CPU": 1})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	outside := idOfGroup.Remote(ctx, g) // finds no CPU while the group lasts
	inside := idOfGroup.Options(raygo.InGroup(g, -1))
	if id, err := raygo.Get(ctx, inside.Remote(ctx, g)); err != nil || id != g.ID() {
		t.Fatalf("a task in the group returns %q, %v", id, err)
	}
	captures := callsChild.Options(raygo.InGroup(g, 0), raygo.CaptureChildren())
	if id, err := raygo.Get(ctx, captures.Remote(ctx, g)); err != nil || id != g.ID() {
		t.Fatalf("a captured child returns %q, %v", id, err)
	}
	_, err = raygo.Get(ctx, idOfGroup.Options(raygo.InGroup(g, 1)).Remote(ctx, g))
	if !errors.Is(err, raygo.ErrUnschedulable) {
		t.Errorf("a task in a bundle that is not there: %v", err)
	}
	if err := g.Remove(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, inside.Remote(ctx, g)); !errors.Is(err, raygo.ErrGroupRemoved) {
		t.Errorf("a task in a removed group: %v", err)
	}
	if _, err := raygo.Get(ctx, outside); err == nil {
		t.Error("a task outside the group ran before its removal")
	}
}
