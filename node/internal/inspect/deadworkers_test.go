package inspect

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/access"
	"github.com/raygo/raygo/node/internal/history"
)

func TestRowsOfDeadWorkersAreBoundedAndRedacted(t *testing.T) {
	in := &Inspector{state: &ended{}, book: history.NewBook(1)}
	const last = 3 * history.MaxDeadWorkers
	for pid := range last + 1 {
		in.WorkerEnded(msg.WorkerID(pid), &ipc.WorkerRow{PID: pid, Exit: strings.Repeat("€", maxExitBytes)})
	}
	for _, caller := range []access.Caller{{HasKey: true}, {Identity: "stranger"}} {
		got, err := in.workerRows(&Asker{Caller: caller}, &ipc.Query{Filters: []string{"state=dead"}, Limit: last})
		if err != nil {
			t.Fatal(err)
		}
		if len(got.Rows) != history.MaxDeadWorkers || got.Rows[0].PID != last {
			t.Fatalf("want the last %d workers, the latest first: %v", history.MaxDeadWorkers, got.Rows)
		}
		if got.Forgotten != last+1-len(got.Rows) {
			t.Errorf("%d workers are said to be dropped", got.Forgotten)
		}
		exit := got.Rows[0].Exit
		if (exit != "") != caller.HasKey || len(exit) > maxExitBytes || !utf8.ValidString(exit) {
			t.Errorf("%+v sees the exit %q", caller, exit)
		}
	}
}
