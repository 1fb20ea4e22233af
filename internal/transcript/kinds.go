package transcript

import (
	"cmp"
	"reflect"
	"strings"
	"unicode"

	"github.com/raygo/raygo/internal/msg"
)

// What a line or a message can be, by the name that it has in text. A test holds the
// lists against the types that there are.
var (
	events = named[msg.Event](
		&msg.RegistryStart{}, &msg.RegistryRequest{}, &msg.RegistryCancel{}, &msg.RegistryWritten{},
		&msg.RegistryRecover{}, &msg.RegistryBootstrap{}, &msg.RegistryChoice{},
		&msg.NameChecked{}, &msg.NameReport{}, &msg.ScriptRuns{},
		&msg.JobStarted{}, &msg.JobAttached{}, &msg.JobEnded{}, &msg.ProcGone{},
		&msg.ClassDefined{}, &msg.Submit{}, &msg.Put{}, &msg.Want{}, &msg.Borrow{},
		&msg.Release{}, &msg.Result{}, &msg.Yield{}, &msg.Started{}, &msg.Blocked{},
		&msg.Unblocked{}, &msg.Returned{}, &msg.Cancel{}, &msg.StreamOpen{},
		&msg.StreamTaken{}, &msg.StreamClose{}, &msg.WorkerStarted{}, &msg.WorkerFailed{},
		&msg.WorkerGone{}, &msg.KillForMemory{}, &msg.MemoryUsed{}, &msg.PeerHoldings{},
		&msg.ArgsReady{}, &msg.ArgsWait{},
		&msg.ArgsFailed{}, &msg.MemoAnswer{}, &msg.ObjectLost{}, &msg.Drain{},
		&msg.Tick{}, &msg.PeerUp{}, &msg.PeerDown{}, &msg.PeerDead{}, &msg.JobShown{},
		&msg.HandOver{}, &msg.PeerStats{}, &msg.PeerLoads{}, &msg.Received{}, &msg.ProgramHere{},
		&msg.StoreUsed{}, &msg.Copied{}, &msg.Evicted{}, &msg.Named{}, &msg.FetchLost{},
		&msg.Replicate{}, &msg.LogWritten{}, &msg.LogFound{}, &msg.Recover{}, &msg.Stopping{},
		&msg.Submits{}, &msg.Results{}, &msg.Printed{}, &msg.Saved{}, &msg.ProgramEnded{}, &msg.StartLog{},
		&msg.ClassesReleased{},
		&msg.GroupSeen{}, &msg.JobBelongs{}, &msg.GraceSet{},
	)
	messages = named[msg.Message](
		&msg.JobOpen{}, &msg.JobOver{}, &msg.ClassOf{}, &msg.Call{}, &msg.Bid{},
		&msg.Assign{}, &msg.Free{}, &msg.Done{}, &msg.Yielded{}, &msg.StopTask{},
		&msg.RecallTasks{}, &msg.Bring{}, &msg.CreditTask{}, &msg.ProcJoined{}, &msg.ProcLeft{},
		&msg.Holds{}, &msg.Drops{}, &msg.NamedAs{}, &msg.FreeObjects{},
		&msg.CopyObject{}, &msg.Leaving{}, &msg.RollCall{}, &msg.Present{}, &msg.Registry{},
		&msg.Owns{}, &msg.Replica{}, &msg.Numbered{}, &msg.Committed{}, &msg.Awaits{},
		&msg.Inventory{}, &msg.Rejoin{}, &msg.Submit{}, &msg.Put{}, &msg.Want{},
		&msg.Borrow{}, &msg.Release{}, &msg.Cancel{}, &msg.StreamOpen{},
		&msg.StreamTaken{}, &msg.StreamClose{}, &msg.FetchLost{}, &msg.Replicate{},
		&msg.Notify{}, &msg.StreamState{}, &msg.Cancelled{}, &msg.Limits{},
		&msg.Goodbye{}, &msg.Save{}, &msg.Saved{}, &msg.ScriptRuns{}, &msg.Proceed{},
		&msg.Survey{}, &msg.Capacity{}, &msg.Reserve{}, &msg.Reserved{}, &msg.Unreserve{}, &msg.Fetched{},
		&msg.ClassesReleased{},
		&msg.Inquiry{}, &msg.Tally{}, &msg.RouteRequest{}, &msg.RouteOrder{}, &msg.RouteOpened{}, &msg.RouteClass{},
		&msg.DirectCalls{}, &msg.DirectAnswers{}, &msg.Ownerless{}, &msg.Referral{},
	)
)

// named indexes the types of its arguments, which are pointers, by their names in text.
func named[T any](all ...T) map[string]reflect.Type {
	m := make(map[string]reflect.Type, len(all))
	for _, v := range all {
		t := reflect.TypeOf(v).Elem()
		m[kindName(t.Name())] = t
	}
	return m
}

// kindName returns the name that transcripts use for a type. A renamed type keeps the name that
// released recordings have.
func kindName(typeName string) string {
	if typeName == "Capacity" {
		return "room"
	}
	return lower(strings.Replace(typeName, "Registry", "Directory", 1))
}

// formerFields has the names that released recordings use for fields which were renamed since.
var formerFields = map[string]string{"IdleLink": "resting", "Notice": "word"}

// fieldName returns the name that transcripts use for a field.
func fieldName(f reflect.StructField) string { return cmp.Or(formerFields[f.Name], lower(f.Name)) }

// lower spells a Go name as transcripts do. Its first letter becomes small, so JobStarted is
// jobStarted. A name that begins with several capitals becomes small as a whole: GPUIDs is gpuids.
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
