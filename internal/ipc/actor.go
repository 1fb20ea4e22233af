package ipc

import (
	"encoding/binary"
	"strings"

	"github.com/raygo/raygo/internal/model"
)

// Actors use the frames of tasks.
//
// # Creating
//
// An actor is a Submit of a class with Options.Actor, and has that task's ID. The submitter holds the
// object model.HandleIndex from then on, and may call at once. A handle is counted as any ref is: nested in
// values, with Borrow and Release. It is never an ArgRef, and nobody sends Want for it.
//
// With NumReturns 1, result 0 says at once what became of the request. It is a [FoundActor] with that
// actor's handle nested in it, or fails with CodeNameTaken. With GetIfExists it may name another actor.
// In those two cases no actor is made. Without a name, NumReturns can be 0.
//
// # Calling
//
// A call is a Submit of a class with Options.Method, whose first nested ref is the actor's handle. The
// process need not hold that. Results, streams, retries and Cancel are as for tasks, but Force is ignored.
// Options.Timeout counts from the Submit, and the peer enforces it. A call fails with CodeActorDied, or with
// CodeActorUnavailable if the actor restarts. Failure.Actor names the actor, and Failure.Inner is the
// encoded failure of its constructor or of one of the constructor's arguments, if that was the cause.
//
// A process must make no call of an actor that its last Limits list as Full.
//
// # Requests
//
// A Submit of a class with Options.Request has no arguments but nested refs. Its result 0 is in FormatRaw:
//
//	OpFindActor     a FoundActor, with the handle nested in it; or CodeNoActor
//	OpKillActor     empty, and so is that of OpRestartActor
//	OpNamedActors   see ParseNamedActors
//
// # Other jobs
//
// A name with a namespace is shared by the jobs of one user. So a FoundActor may be of another job. Its handle
// is used as any other, but keeps nothing alive. A named creation, OpFindActor and OpNamedActors fail with
// CodeNotKnownYet if too few peers answer. The peer keeps the highest sequence numbers of a process for itself.
//
// In the arguments and results of a call of such an actor, each nested ref has a copy in the other job, whose ID
// model.ObjectID.In gives. A reader applies that to the IDs in a value, except those of handles and streams. If
// the job's Hello lacked MapsRefs, the peer replaces these IDs wherever the value has them word for word.
//
// # In the worker
//
// A worker that has run nothing yet gets the Execute of the constructor. Its attempt counts the restarts.
// That task lasts as long as the actor, so its stored arguments stay pinned. When the constructor has
// returned, the worker sends a Yield with index 0 for it. The value is inline: empty, or what to call the
// actor in lists. If the constructor fails, the worker sends an ordinary failed Result instead.
//
// Then come the Executes of calls, many ahead and of any classes, but none of ordinary tasks. The worker runs
// each concurrency group's in the order of arrival, as many at once as the actor's options say, and sends
// Results in any order. With one at a time, it must not begin a call while a crash could lose the last
// Result. Stop is for one call, queued or running. An actor keeps its CPU while it waits, so the worker sends
// no Blocked, and it gets no Recall. The parent of what it submits is the call, or else the constructor's task.
//
// Stop for the constructor's task asks for an orderly end, within model.ActorShutdown:
// the worker lets the constructor and running calls finish, cleans up, and sends that task's Result. To
// end the actor by itself, it does the same but with a failure whose code is CodeActorDied and whose
// message says why. Calls without a Result fail. The process ends after that Result.

// NamespaceVariable has the namespace of a job's actor names, in its first driver's Hello.Env. The peer
// tells every process of the job in Welcome.Namespace, and they put it into their options and requests.
const NamespaceVariable = "RAYGO_NAMESPACE"

// NamespaceOf finds NamespaceVariable in a driver's environment.
func NamespaceOf(env []string) string {
	for _, variable := range env {
		if name, ok := strings.CutPrefix(variable, NamespaceVariable+"="); ok {
			return name
		}
	}
	return ""
}

// FoundActor is the answer about an actor's name.
//
//	actor (20) · meta
type FoundActor struct {
	Actor model.TaskID
	Meta  []byte // as in its model.ActorOptions
}

// ParseFoundActor reads a FoundActor; the result points into b.
func ParseFoundActor(b []byte) (FoundActor, error) {
	c := cursor{b: b}
	found := FoundActor{Actor: c.task()}
	found.Meta = c.b
	return found, c.end("the answer about an actor")
}

// ActorName is the name of a living actor.
type ActorName struct{ Namespace, Name string }

// AppendNamedActors writes the answer to OpNamedActors. For each actor it has
//
//	length uint16 · namespace · length uint16 · name
func AppendNamedActors(b []byte, names []ActorName) []byte {
	for _, n := range names {
		for _, text := range [...]string{n.Namespace, n.Name} {
			b = append(binary.LittleEndian.AppendUint16(b, uint16(len(text))), text...)
		}
	}
	return b
}
