package inspect

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/wire"
)

// crowd is many peers, which answer by their number.
type crowd struct {
	Peers
	answer func(peer int, q *ipc.Query) any
}

func (*crowd) Silent([]ipc.NodeRow) []ipc.NodeRow { return nil }

func (c *crowd) AskEach(
	_ context.Context, peers []string, _ wire.Op, body []byte, _ time.Duration, part func(string, []byte) error,
) map[string]error {
	errs := map[string]error{}
	for i, peer := range peers {
		var q ipc.Query
		err := ipc.Unmarshal(body, &q)
		errs[peer] = errors.Join(err, part(peer, ipc.Marshal(c.answer(i, &q))))
	}
	return errs
}

// askCrowd makes a question of a client to so many peers.
func askCrowd(peers int, q *ipc.Query, answer func(int, *ipc.Query) any) *gathering {
	knowsNothing := func(context.Context, *Asker, *ipc.Query) (any, error) { return nil, errors.ErrUnsupported }
	in := &Inspector{cfg: Config{Client: true, Peers: &crowd{answer: answer}, Command: knowsNothing}}
	g := &gathering{in: in, q: q}
	for i := range peers {
		g.peers = append(g.peers, strconv.Itoa(i))
	}
	g.asked = g.in.noneAnswered(g.peers)
	return g
}

func TestAListIsCutAsItsPartsArrive(t *testing.T) {
	const peers, limit = 60, 1000
	g := askCrowd(peers, &ipc.Query{Limit: limit}, func(peer int, _ *ipc.Query) any {
		rows := ipc.Rows[ipc.JobRow]{Total: limit}
		for i := range limit {
			n := i*peers + peer
			rows.Rows = append(rows.Rows, ipc.JobRow{JobID: strconv.Itoa(n), Started: time.Unix(int64(1e6-n), 0)})
		}
		return rows
	})
	most := 0
	rows, err := gatherRows(t.Context(), g, &Asker{}, func(rows []ipc.JobRow) []ipc.JobRow {
		most = max(most, len(rows))
		return mergeJobs(rows)
	})
	if err != nil {
		t.Fatal(err)
	}
	if most > minGathered+limit || len(rows.Rows) != limit || rows.Total != peers*limit || !rows.Truncated {
		t.Errorf("%d rows were held at once, for %d of %d", most, len(rows.Rows), rows.Total)
	}
	for i := range rows.Rows {
		if rows.Rows[i].JobID != strconv.Itoa(i) {
			t.Fatalf("row %d is job %s", i, rows.Rows[i].JobID)
		}
	}
}

func TestAReportOfMemoryKeepsTheLargestWorkers(t *testing.T) {
	var m ipc.MemoryReport
	for i := range 3 * rowsPerAnswer {
		m.Workers = append(m.Workers, ipc.WorkerRow{RSS: int64(i)})
		if (i+1)%rowsPerAnswer == 0 {
			keepLargest(&m, defaultRows)
		}
	}
	if len(m.Workers) != rowsPerAnswer || m.MoreWorkers != 2*rowsPerAnswer || m.Workers[0].RSS != 3*rowsPerAnswer-1 {
		t.Errorf("%d workers and %d more, from %d bytes down", len(m.Workers), m.MoreWorkers, m.Workers[0].RSS)
	}
}

func TestManyPeersSendFewerPoints(t *testing.T) {
	for _, c := range []struct{ peers, width, sent, told int }{{100, 0, 0, 0}, {1000, 0, 36, 36}, {1000, 500, 500, 0}} {
		sent := -1
		g := askCrowd(c.peers, &ipc.Query{Op: ipc.QuerySeries, Width: c.width}, func(_ int, q *ipc.Query) any {
			sent = q.Width
			return ipc.Series{}
		})
		s, err := g.series(t.Context(), &Asker{Part: func([]byte) {}})
		if err != nil || sent != c.sent || s.Width != c.told {
			t.Errorf("%+v: peers were asked for %d points, and the answer is %+v, %v", c, sent, s, err)
		}
	}
}

func TestThePeerThatDidNotAnswerIsNamedBeforeTheLongGone(t *testing.T) {
	g := askCrowd(2, &ipc.Query{}, nil)
	g.silent = []string{"slow"}
	g.lost = func() (gone []string) {
		for i := range 2 * ipc.MaxMissing {
			gone = append(gone, "gone "+strconv.Itoa(i))
		}
		return gone
	}
	if missing := g.answered().Missing; len(missing) != ipc.MaxMissing || missing[0] != "slow" {
		t.Errorf("it names %q", missing)
	}
}
