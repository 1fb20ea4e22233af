package launch

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

// isForked starts a worker with some variables, as far as the table of kinds knows.
func isForked(table *forkServers, env ...string) bool {
	k := table.use(nil, &cell.Worker{Env: env})
	if k != nil {
		table.done(k)
	}
	return k != nil
}

func TestOnlyAWorkerWithImportsIsForkedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table forkServers
		if isForked(&table) || !isForked(&table) {
			t.Error("of plain workers, the second is to be the first that is forked")
		}
		if !isForked(&table, model.ImportsVariable+"=pandas") {
			t.Error("the first worker with imports is a new process")
		}
	})
}

func TestForkServersAreBoundedAndEndWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table forkServers
		forked := func(n int) bool { return isForked(&table, model.ImportsVariable+"="+strconv.Itoa(n)) }
		for n := range maxForkServers + 1 {
			if got, want := forked(n), n < maxForkServers; got != want {
				t.Fatalf("kind %d is forked: %t", n, got)
			}
		}
		if got := table.refusals.Load(); got != 1 {
			t.Errorf("%d refusals were counted", got)
		}

		starting := table.use(nil, &cell.Worker{Env: []string{model.ImportsVariable + "=0"}})
		time.Sleep(forkServerIdle / 2)
		forked(1)
		time.Sleep(forkServerIdle/2 + time.Second)
		synctest.Wait()
		if table.live != 2 || starting.life.Err() != nil {
			t.Errorf("%d templates are left, want the one that is in use and the one that was lately", table.live)
		}
		if !forked(maxForkServers) {
			t.Error("an idle template has not given its place back")
		}

		table.done(starting)
		time.Sleep(forkServerIdle + time.Second)
		synctest.Wait()
		if table.live != 0 || len(table.kinds) != 0 || starting.life.Err() == nil {
			t.Errorf("%d templates and %d kinds are left", table.live, len(table.kinds))
		}
	})
}
