package objects

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/model"
)

func TestObjectsAreHashedOnlyWhileTheStoreIsQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		named := make(chan cid.Cid, 100)
		s := runStore(t, Config{Limit: 16 * mib, Named: func(_ model.ObjectID, c cid.Cid) { named <- c }})
		openJob(t, s, 1)
		kept := content(1, 3*mib+5)
		put(t, s, object(1, 0), kept)
		for n := range uint32(20) {
			time.Sleep(time.Second)
			put(t, s, object(1, n+1), content(n, 5000))
			s.Delete(object(1, n+1))
		}
		if len(named) != 0 {
			t.Fatal("an object was hashed while others were being made")
		}
		time.Sleep(time.Minute)
		if len(named) != 1 || <-named != SumBytes(kept) {
			t.Errorf("%d objects were hashed, or the one that stayed has a wrong name", s.Usage().Hashed)
		}
	})
}
