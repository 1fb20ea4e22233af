package behaviours

import (
	"context"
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

func TestResultsAndItemsWaitForRoomLongerThanAPut(t *testing.T) {
	peertest.NeedsOneStore(t)
	ctx := peertest.Run(t, node.Config{ObjectStoreMemory: smallStore, SpillDir: "off", PutWait: 50 * time.Millisecond})
	held := fillUntil(t, ctx, raygo.ErrStoreFull)
	result, items := bigBlob.Options(raygo.MaxRetries(0)).Remote(ctx, 1<<20), blobs.Remote(ctx, 20, 1<<20)
	brief, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, err := raygo.Get(brief, result); brief.Err() == nil {
		t.Fatalf("the task has ended although the store is full: %v", err)
	}
	for _, ref := range held {
		raygo.Release(ref)
	}
	if _, err := raygo.Get(ctx, result); err != nil {
		t.Fatal(err)
	}
	if all, err := collect(t, items.Values(ctx)); err != nil || len(all) != 20 {
		t.Fatalf("%d items, then %v", len(all), err)
	}
}
