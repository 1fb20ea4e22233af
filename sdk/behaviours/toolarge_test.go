package behaviours

import (
	"errors"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// Such a task once fetched what fitted, and waited for room for the rest.
func TestArgumentsThatCanNeverFitAreNotFetched(t *testing.T) {
	c := peertest.Cluster(t, 2, peertest.Options{Args: []string{"--object-store-memory", "16MiB"}})
	ctx := c.Peer(0).Driver()
	at := func(i int) raygo.Option { return raygo.Strategy(raygo.NodeAffinity(c.IDs()[i], false)) }
	a, b := bigBlob.Options(at(1)).Remote(ctx, 9<<20), bigBlob.Options(at(1)).Remote(ctx, 10<<20)
	_, err := raygo.Get(ctx, bothLengths.Options(at(0)).RemoteArgs(ctx, a, b))
	if !errors.Is(err, raygo.ErrStoreFull) || !strings.Contains(err.Error(), "together they have") {
		t.Errorf("19 MiB of arguments in a store of 16: %v", err)
	}
	if n, err := raygo.Get(ctx, bothLengths.Options(at(0)).RemoteArgs(ctx, a, a)); err != nil || n != 18<<20 {
		t.Errorf("one argument, given twice: %d, %v", n, err)
	}
}
