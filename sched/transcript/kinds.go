package transcript

import (
	"reflect"
	"strings"
	"unicode"

	"github.com/raygo/raygo/sched"
)

// What a line or a message can be, by the name that it has in text. A test holds the
// lists against the types that there are.
var (
	events = named[sched.Event](
		&sched.JobStarted{}, &sched.JobAttached{}, &sched.JobEnded{}, &sched.ProcGone{},
		&sched.ClassDefined{}, &sched.Submit{}, &sched.Put{}, &sched.Want{}, &sched.Borrow{},
		&sched.Release{}, &sched.Result{}, &sched.Yield{}, &sched.Started{}, &sched.Blocked{},
		&sched.Unblocked{}, &sched.Returned{}, &sched.Cancel{}, &sched.StreamOpen{},
		&sched.StreamTaken{}, &sched.StreamClose{}, &sched.WorkerStarted{}, &sched.WorkerFailed{},
		&sched.WorkerGone{}, &sched.KillForMemory{}, &sched.ArgsReady{}, &sched.ArgsWait{},
		&sched.ArgsFailed{}, &sched.MemoAnswer{}, &sched.ObjectLost{}, &sched.Drain{},
		&sched.Tick{}, &sched.PeerUp{}, &sched.PeerDown{}, &sched.PeerDead{}, &sched.JobShown{},
		&sched.HandOver{}, &sched.PeerStats{}, &sched.Received{}, &sched.ProgramHere{},
		&sched.StoreUsed{}, &sched.Copied{}, &sched.Evicted{}, &sched.Named{}, &sched.FetchLost{},
		&sched.Replicate{}, &sched.LogWritten{}, &sched.LogFound{}, &sched.Recover{}, &sched.Stopping{},
	)
	messages = named[sched.Message](
		&sched.JobOpen{}, &sched.JobOver{}, &sched.ClassOf{}, &sched.Call{}, &sched.Bid{},
		&sched.Assign{}, &sched.Free{}, &sched.Done{}, &sched.Yielded{}, &sched.StopTask{},
		&sched.RecallTasks{}, &sched.CreditTask{}, &sched.ProcJoined{}, &sched.ProcLeft{},
		&sched.Holds{}, &sched.Drops{}, &sched.NamedAs{}, &sched.FreeObjects{},
		&sched.CopyObject{}, &sched.Leaving{}, &sched.RollCall{}, &sched.Present{},
		&sched.Owns{}, &sched.Replica{}, &sched.Numbered{}, &sched.Committed{}, &sched.Awaits{},
		&sched.Inventory{}, &sched.Rejoin{}, &sched.Submit{}, &sched.Put{}, &sched.Want{},
		&sched.Borrow{}, &sched.Release{}, &sched.Cancel{}, &sched.StreamOpen{},
		&sched.StreamTaken{}, &sched.StreamClose{}, &sched.FetchLost{}, &sched.Replicate{},
		&sched.Notify{}, &sched.StreamState{}, &sched.Cancelled{}, &sched.Limits{},
	)
)

func named[T any](all ...T) map[string]reflect.Type {
	m := make(map[string]reflect.Type, len(all))
	for _, v := range all {
		t := reflect.TypeOf(v).Elem()
		m[lower(t.Name())] = t
	}
	return m
}

// lower is a Go name as it is written here: the capitals at its beginning are small, but
// for one that begins the next word. JobStarted is jobStarted, GPUIDs gpuids, PID pid.
func lower(name string) string {
	r := []rune(name)
	n := 0
	for n < len(r) && unicode.IsUpper(r[n]) {
		n++
	}
	if n > 1 {
		return strings.ToLower(name)
	}
	r[0] = unicode.ToLower(r[0])
	return string(r)
}
