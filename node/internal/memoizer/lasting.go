package memoizer

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/jobs"
)

// A memoized call with a version is called lasting here, because its result outlasts the peers.
//
// The peer that runs the call writes the result to its disk before it reports it (attempts.go). So no value travels
// for the cache's sake, and whatever a program has seen is on a disk. A job's owner asks all peers before it places
// such a call (find.go), and has the holder of a large result load it into its own store (load.go). Both compute the
// same key.
//
// A result may have conditions: the state of its input files. A peer cannot compare those, since it has neither
// the worker's view of the disk nor its rights. So the owner offers them to a worker: see ipc.MemoCall.

// lastingCall is a memoized call with a version.
type lastingCall struct {
	job       *jobs.Job
	function  Function
	described ipc.MemoCall
	class     *ipc.MemoClass
	// args are the function's own arguments, and values those of the refs among them.
	args   ipc.Args
	values []msg.Resolved
}

// lastingCallOf returns nil if the arguments are not those of a lasting call. An error says why the call
// cannot be cached.
func lastingCallOf(j *jobs.Job, class *ipc.Class, args ipc.Args, values []msg.Resolved) (*lastingCall, error) {
	own, encoded := ipc.CutMemoCall(args.List)
	if encoded == nil {
		return nil, nil
	}
	if class.Memo == nil {
		return nil, errEarlierSDK
	}
	if err := class.Memo.Validate(class.Function); err != nil {
		return nil, err
	}
	described, err := ipc.ParseMemoCall(encoded)
	if err != nil {
		return nil, err
	}
	source := filepath.Clean(class.Memo.Source)
	if !filepath.IsAbs(source) {
		source = filepath.Join(cmp.Or(j.Dir, j.AbsentDir), source)
	}
	args.List = own
	return &lastingCall{
		job: j, described: described, class: class.Memo, args: args, values: values,
		function: NewFunction(class.Function, class.Memo.Version, source),
	}, nil
}

var (
	errEarlierSDK = errors.New("its job was started with a raygo before 0.8.0")
	errNestedRef  = errors.New("an argument has a ref inside it: pass the ref itself, or gather several")
	errNoContent  = errors.New("an argument is a stream, or has no value that can be compared")
)

// key computes the name of the call's result. That may take long for stored arguments.
func (l *lastingCall) key(ctx context.Context, store Namer) (wire.CacheKey, error) {
	args := []ipc.Arg{{Kind: ipc.ArgGather, Refs: l.described.Refs}}
	if l.described.Whole {
		if len(l.args.Nested) > 0 {
			return wire.CacheKey{}, errNestedRef
		}
		args = l.args.List
	}
	call := Call{Class: &ipc.Class{Code: l.described.Digest[:]}, Args: args, Values: l.values}
	if !l.class.Declared {
		call.Job = l.job.ID
	}
	key, ok := call.Key(ctx, store)
	if !ok {
		return wire.CacheKey{}, errNoContent
	}
	return wire.CacheKey{Function: l.function.Key(), Call: key}, nil
}

// LocalUser is the name on disk of this machine's own user, who has also started any private peer.
var LocalUser = member.Caller{HasKey: true}.User()

// onDisk returns the name under which a user's results are kept here. A directory may serve several clusters, in
// which equal names are different people.
func (c *Cache) onDisk(user string) string {
	m := c.Self.Membership
	if m == nil || m.Loopback || user == LocalUser && c.Self.Caller().IsClusters() {
		return user
	}
	return user + " in cluster " + m.ClusterID()
}

func (c *Cache) entryOf(user string, key wire.CacheKey) Entry {
	return Entry{User: c.onDisk(user), Function: key.Function, Call: key.Call}
}
