//go:build slow

package sched

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

func TestAScriptOutlastsItsSubmitterAndAnyShortSilence(t *testing.T) {
	const (
		lossAt = time.Minute
		limit  = 5 * time.Minute
	)
	for at := 1; at < 4; at++ {
		for silent := 1; silent < 4; silent++ {
			for silenceAt := 5 * time.Second; silenceAt < lossAt+80*time.Second; silenceAt += 7 * time.Second {
				tw, script := startScript(t, at)
				tw.sites[at].askForJob(script.Job(), 3)
				tw.after(lossAt, func() { tw.powerOff(tw.sites[0]) })
				tw.after(silenceAt, func() { tw.isolate(tw.sites[silent], 58*time.Second) })
				if ran := tw.sites[at].runScript(script, limit); ran < limit {
					t.Errorf("the script at p%d stops after %s, if p%d is silent from %s", at, ran, silent, silenceAt)
				}
			}
		}
	}
}

func TestNoBrokenLinksMakeTwoCopiesOfAScriptRun(t *testing.T) {
	seeds := []uint64{3588, 5804} // In these, an owner that was replaced gets its links back.
	for seed := range uint64(300) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			someTime := func() time.Duration { return time.Duration(r.IntN(2000)) * time.Second / 10 }
			at := r.IntN(4)
			tw, script := startScript(t, at)
			for i, a := range tw.sites {
				for _, b := range tw.sites[:i] {
					from := someTime()
					length := someTime()
					t.Logf("%s and %s are apart from %s to %s", a.id, b.id, from, from+length)
					tw.after(from, func() { tw.cut(a, b, length) })
				}
			}
			if seed%2 == 1 {
				tw.after(someTime(), func() { tw.sites[at].askForJob(script.Job(), 200) })
			}
			tw.sites[at].runScript(script, 7*time.Minute)
		})
	}
}
