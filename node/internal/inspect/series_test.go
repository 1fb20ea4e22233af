package inspect

import (
	"fmt"
	"maps"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/scrape"
)

func TestANewFunctionGetsASeriesAndTheRestDoesNotJump(t *testing.T) {
	for name, sweep := range map[string]model.JobID{"has ended": {}, "runs": model.NewJobID()} {
		var names functionNames
		all := map[string]*functionCount{"serve": {finished: 5, job: model.NewJobID()}}
		names.series(maps.Clone(all))
		for i := range 2 * maxFunctionNames {
			all[fmt.Sprint("shard ", i)] = &functionCount{finished: 3, job: sweep}
		}
		before := names.series(maps.Clone(all))[scrape.Other].finished
		all["embed"] = &functionCount{finished: 1, job: model.NewJobID()}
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

func TestTheRestDoesNotJumpWhenTheBookForgetsAName(t *testing.T) {
	var names functionNames
	names.series(map[string]*functionCount{"old": {finished: 5}, ipc.OtherFunctions: {finished: 1}})
	got := names.series(map[string]*functionCount{ipc.OtherFunctions: {finished: 6}})
	if rest := got[scrape.Other].finished; rest != 1 {
		t.Errorf("the rest goes from 1 to %d without a call", rest)
	}
}
