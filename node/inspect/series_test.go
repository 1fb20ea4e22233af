package inspect

import (
	"fmt"
	"maps"
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/scrape"
)

func TestANewFunctionGetsASeriesAndTheRestDoesNotJump(t *testing.T) {
	for name, sweep := range map[string]raygo.JobID{"has ended": {}, "runs": raygo.NewJobID()} {
		var names functionNames
		all := map[string]*functionCount{"serve": {finished: 5, job: raygo.NewJobID()}}
		names.series(maps.Clone(all))
		for i := range 2 * maxFunctionNames {
			all[fmt.Sprint("shard ", i)] = &functionCount{finished: 3, job: sweep}
		}
		before := names.series(maps.Clone(all))[scrape.Other].finished
		all["embed"] = &functionCount{finished: 1, job: raygo.NewJobID()}
		for range 3 {
			got := names.series(maps.Clone(all))
			if got["embed"] == nil || got["serve"] == nil || len(got) != maxFunctionNames+1 {
				t.Fatalf("the sweep %s: the names are %v", name, names.known)
			}
			if after := got[scrape.Other].finished; after != before {
				t.Errorf("the sweep %s: the rest goes from %d to %d without a call", name, before, after)
			}
		}
	}
}
