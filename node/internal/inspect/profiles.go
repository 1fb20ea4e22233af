package inspect

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/probe"
)

// maxProfiled bounds the workers of one peer in a profile, so that its answer fits a frame.
const maxProfiled = 8

type profileRows = ipc.Rows[ipc.ProfileRow]

// profilesHere answers ipc.QueryProfile. A job's idle workers are included, since they may get a task at any moment.
func (in *Inspector) profilesHere(ctx context.Context, a *Asker, q *ipc.Query) (*profileRows, error) {
	if q.ID == "" || q.Seconds < 1 || q.Seconds > ipc.MaxProfileSeconds {
		return nil, model.Fail(model.CodeRefused, "a profile needs an ID, and 1 to %d seconds", ipc.MaxProfileSeconds)
	}
	workers := slices.DeleteFunc(in.probedWorkers(), func(w probed) bool {
		return w.row.JobID != q.ID && !isAsked(&w.row, q.ID)
	})
	for i := range workers {
		if err := in.mayUse(a, workers[i].job); err != nil {
			return nil, err
		}
	}
	idle := func(w *probed) float64 { return oneIf(w.row.TaskID == "" || w.row.Idle) }
	slices.SortStableFunc(workers, func(a, b probed) int { return cmp.Compare(idle(&a), idle(&b)) })
	rows := make([]ipc.ProfileRow, min(len(workers), maxProfiled))
	var asking sync.WaitGroup
	for i := range rows {
		rows[i].Host, rows[i].WorkerPID = cmp.Or(in.cfg.Host, in.id), workers[i].row.WorkerPID
		asking.Go(func() { rows[i].Profile = *workers[i].probe.Profile(ctx, q.Seconds) })
	}
	asking.Wait()
	return &profileRows{Rows: rows, Total: len(workers), Peers: in.alone()}, nil
}

// profiles asks this peer and the others at the same time, and passes their rows on as they come.
func (g *gathering) profiles(ctx context.Context, a *Asker) (*profileRows, error) {
	var own *profileRows
	var err error
	var here sync.WaitGroup
	here.Go(func() { own, err = g.in.profilesHere(ctx, a, g.q) })
	total, answered := 0, map[string]bool{}
	wait := time.Duration(g.q.Seconds)*time.Second + probe.ProfileWait + gatherWait
	each(ctx, g, wait, func(peer string, part *profileRows) {
		total, answered[peer] = total+part.Total, true
		a.Part(ipc.Marshal(part))
	})
	here.Wait()
	if err != nil || notYours(g.err) {
		return nil, cmp.Or(err, g.err)
	}
	for _, peer := range g.responsive() {
		if !answered[peer] { // It does not know the question.
			g.silent = append(g.silent, peer)
			g.asked.Answered--
		}
	}
	own.Total, own.Peers = own.Total+total, g.answered()
	return own, nil
}
