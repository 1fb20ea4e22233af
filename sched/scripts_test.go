package sched

import (
	"fmt"
	"strings"
	"testing"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// startScript begins a detached job at site 0, whose script runs at the given site.
func startScript(t *testing.T, at int) (tw *cluster, script raygo.TaskID) {
	tw = newCluster(t, 4, 2)
	owner := tw.sites[0].startDetached()
	o := opts(strategy(raygo.Strategy{Kind: raygo.StrategyAffinity, Peer: tw.sites[at].id, Soft: true}))
	o.Name = ipc.ScriptName
	script = owner.submit(owner.define("script", &kind{run: time.Hour}, o)).Task()
	tw.run(time.Second)
	return tw, script
}

func TestAScriptBehindARefusalStartsAgainOnlyAfterItsLease(t *testing.T) {
	for at, name := range []string{"at its owner", "elsewhere"} {
		t.Run(name, func(t *testing.T) {
			tw, script := startScript(t, at)
			tw.kill(tw.sites[at]) // The others see only that its machine refuses.
			tw.run(msg.GiveUpAfter(0))
			if tw.runs[script] != 1 {
				t.Fatalf("the script has started %d times within its lease", tw.runs[script])
			}
			if warns := fmt.Sprint(tw.ownerOf(script.Job()).warns); !strings.Contains(warns, "may still run") {
				t.Errorf("the job is told %s", warns)
			}
			tw.run(30 * time.Second)
			if tw.runs[script] != 2 {
				t.Fatalf("the script has started %d times after its lease", tw.runs[script])
			}
		})
	}
}

func TestAScriptWhosePeerHasEndedStartsAgainAtOnce(t *testing.T) {
	for at := range 2 {
		tw, script := startScript(t, at)
		tw.crash(tw.sites[at])
		tw.run(5 * time.Second)
		if tw.runs[script] != 2 {
			t.Errorf("the script of site %d has started %d times", at, tw.runs[script])
		}
	}
}
