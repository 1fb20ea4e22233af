package behaviours

import (
	"context"
	"errors"
	"iter"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

type pager struct{}

func newPager(context.Context) (*pager, error) { return &pager{}, nil }

func (*pager) Pages(ctx context.Context, n int) iter.Seq2[[]byte, error] { return blobsFn(ctx, n, 2) }
func (*pager) Ping(context.Context) (int, error)                         { return 1, nil }

var (
	pagerActor = raygo.Actor0(newPager)
	pagerPages = raygo.GenMethod1((*pager).Pages)
	pagerPing  = raygo.Method0((*pager).Ping)
)

func TestAPausedMethodGoesAheadForTheCallBehindIt(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	actor := pagerActor.Remote(ctx)
	pages := pagerPages.Remote(ctx, actor, 1000)
	if _, err := raygo.Get(ctx, pages.Take(1)[0]); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, pagerPing.Remote(ctx, actor)); err != nil {
		t.Fatal(err)
	}
	if rest, err := collect(t, pages.Values(ctx)); err != nil || len(rest) != 999 {
		t.Fatalf("%d more items, then %v", len(rest), err)
	}
}

func TestAnItemWaitsForRoomUntilItsReaderNeedsIt(t *testing.T) {
	peertest.NeedsOneStore(t)
	ctx := peertest.Run(t, node.Config{
		CPUs: 4, ObjectStoreMemory: smallStore, SpillDir: "off", PutWait: 50 * time.Millisecond,
	})
	held := fillUntil(t, ctx, raygo.ErrStoreFull)
	unread := blobs.Remote(ctx, 20, 1<<20)
	for range 3 {
		if _, err := collect(t, blobs.Remote(ctx, 20, 1<<20).Values(ctx)); !errors.Is(err, raygo.ErrStoreFull) {
			t.Fatalf("a stream whose reader holds all the room: %v", err)
		}
	}
	for _, ref := range held {
		raygo.Release(ref)
	}
	if all, err := collect(t, unread.Values(ctx)); err != nil || len(all) != 20 {
		t.Fatalf("%d items, then %v", len(all), err)
	}
}
