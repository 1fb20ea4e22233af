// Package historytest provides a synthetic history for the tests of packages that read one.
package historytest

import (
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/history"
)

// Busy returns a book with the attempts of two jobs, here and at a peer "far" in its incarnation 1.
// One ends every 10 µs from Unix second 1 on. Of 13,000 the book has dropped the first 3,000.
func Busy() *history.Book {
	b, rng := history.NewBook(10_000), rand.New(rand.NewPCG(1, 2))
	b.PeerUp("far", 1)
	classes := []*history.Class{{Job: model.JobID{1}}, {Job: model.JobID{2}}}
	for i := range int64(13_000) {
		k := rng.IntN(2)
		job := classes[k].Job
		e := &msg.Ended{
			Task: model.NewTaskID(job, 1, uint32(i)), Parent: model.NewTaskID(job, 2, uint32(i/700)),
			Function: []string{"f", "g"}[k], PID: 1 + k, State: model.Finished,
			Created: time.Unix(1, i*1e4-2e4-rng.Int64N(15e3)),
			Started: time.Unix(1, i*1e4-rng.Int64N(15e3)), Ended: time.Unix(1, i*1e4),
		}
		if rng.IntN(900) == 0 {
			e.State, e.Failure = model.Failed, msg.Value{Kind: msg.Failed, Code: model.CodePeerDied}
		}
		if rng.IntN(5) == 0 {
			e.Peer, e.Keeper = "far", "far"
		}
		b.Ended(e, classes[k])
	}
	return b
}
