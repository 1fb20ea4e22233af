package inspect

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// unshared is a State that only one goroutine uses.
type unshared struct{ State }

func (unshared) Lock()   {}
func (unshared) Unlock() {}

func TestAJobOnManyPeersIsCollectedLessOften(t *testing.T) {
	for peers, want := range map[int]time.Duration{3: 5 * time.Second, 50: 5 * time.Second, 1000: 100 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			job := &watchedJob{began: time.Now(), collected: time.Now(), active: true, peers: map[string]bool{}}
			for i := range peers {
				job.peers[strconv.Itoa(i)] = true
			}
			in := &Inspector{state: unshared{}, watched: map[model.JobID]*watchedJob{{1}: job}}
			for len(in.dueAccounts()) == 0 {
				time.Sleep(time.Second)
			}
			if gap := time.Since(job.collected); gap != want {
				t.Errorf("%d peers are asked after %s, want %s", peers, gap, want)
			}
			job.collected, job.gone = time.Now(), true
			if len(in.dueAccounts()) == 0 {
				t.Errorf("%d peers are not asked when the job ends", peers)
			}
		})
	}
}
