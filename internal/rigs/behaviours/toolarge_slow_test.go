//go:build slow

package behaviours

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// Such a task once fetched what fitted, and waited for room for the rest.
func TestArgumentsThatCanNeverFitAreNotFetched(t *testing.T) {
	noDisk := []string{"--object-store-memory", "16MiB", "--spill-dir", "off"}
	c := peertest.Cluster(t, 3, peertest.Options{Args: noDisk})
	ctx := c.Peer(0).Driver()
	at := func(i int) raygo.Option { return raygo.Strategy(raygo.NodeAffinity(c.IDs()[i], false)) }
	a, b := bigBlob.Options(at(1)).Remote(ctx, 9<<20), bigBlob.Options(at(2)).Remote(ctx, 10<<20)
	_, err := raygo.Get(ctx, bothLengths.Options(at(0)).RemoteArgs(ctx, a, b))
	if !errors.Is(err, raygo.ErrStoreFull) || !strings.Contains(err.Error(), "together they have") {
		t.Errorf("19 MiB of arguments in a store of 16: %v", err)
	}
	if n, err := raygo.Get(ctx, bothLengths.Options(at(0)).RemoteArgs(ctx, a, a)); err != nil || n != 18<<20 {
		t.Errorf("one argument, given twice: %d, %v", n, err)
	}
}

func TestWhatDoesNotFitTheStoreIsMappedFromDisk(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2, peertest.Options{Args: []string{"--object-store-memory", "4MiB"}})
	ctx := c.Peer(0).Driver()
	value := bytes.Repeat([]byte("seven.."), 1<<20)
	put, err := raygo.Put(ctx, value)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := raygo.Get(ctx, put); err != nil || !bytes.Equal(got, value) {
		t.Errorf("got %d other bytes: %v", len(got), err)
	}
	make1 := bigBlob.Options(peertest.On(c.IDs()[1]))
	large, a, b := make1.Remote(ctx, 9<<20), make1.Remote(ctx, 3<<20), make1.Remote(ctx, 3<<20)
	for _, id := range c.IDs() {
		both := bothLengths.Options(peertest.On(id))
		if n, err := raygo.Get(ctx, both.RemoteArgs(ctx, put, large)); err != nil || n != 16<<20 {
			t.Errorf("arguments that are each too large: %d, %v", n, err)
		}
		if n, err := raygo.Get(ctx, both.RemoteArgs(ctx, a, b)); err != nil || n != 6<<20 {
			t.Errorf("arguments that are too large together: %d, %v", n, err)
		}
	}
}
