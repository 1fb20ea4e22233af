package gateway

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// ActorClass returns the class of the constructor that an actor of any job has now.
func ActorClass(ctx context.Context, dial Dial, actor model.TaskID) (*ipc.Class, error) {
	host, err := open(ctx, dial(actor.Job()), ipc.RoleDriver)
	if err != nil {
		return nil, err
	}
	defer host.close()
	return host.classOf(ctx, actor)
}

// An Upgrade moves an actor of any job to new code: see internal/ipc/upgrade.go.
type Upgrade struct {
	Dial  Dial
	Actor model.TaskID
	Code  *ipc.Upgrade
	// Secure returns once the actor's job would keep these archives if it lost this peer.
	Secure func(ctx context.Context, archives []string) error
	// IsAbandoned reports whether the connection that has asked for the upgrade has ended.
	IsAbandoned func() bool
}

// finalError is a failure that another try would only repeat.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// Run makes the request, and waits for the upgrade's end. If it loses the actor's job, it asks again: the job's
// owner knows a request for the code that the actor has, or is moving to.
func (u *Upgrade) Run(ctx context.Context) error {
	for reached := time.Now(); ; {
		host, err := open(ctx, u.Dial(u.Actor.Job()), ipc.RoleDriver)
		if err == nil {
			err = u.request(ctx, host)
			host.close()
			reached = time.Now()
		}
		if _, isFinal := errors.AsType[finalError](err); err == nil || isFinal {
			return err
		}
		if f := outOfReach(u.Actor, err); f.Code != model.CodeActorUnavailable {
			return f
		}
		if isStopping(err) || time.Since(reached) > hostWait || !beat.Sleep(ctx, hostRetry) {
			return model.Fail(model.CodeNotKnownYet, "the actor's job is unreachable, and the actor may have the old "+
				"code or the new: upgrade it again: %v", err)
		}
	}
}

// request is one try on a connection to the actor's job.
func (u *Upgrade) request(ctx context.Context, host *session) error {
	old, err := host.classOf(ctx, u.Actor)
	if err != nil {
		return err
	}
	class, err := u.classAfter(old)
	if err != nil {
		return finalError{err}
	}
	err = u.Secure(ctx, class.Archives())
	if f, _ := errors.AsType[*model.Failure](err); f != nil && f.Code != model.CodeNotKnownYet {
		return finalError{err}
	}
	if err != nil {
		return err
	}
	if u.IsAbandoned() { // Its user may have asked for later code since, which this request would replace.
		return finalError{errAbandoned}
	}
	_, err = host.ask(ctx, class, u.Code.Args)
	return err
}

var errAbandoned = model.Fail(model.CodeCancelled, "the program that has asked for the upgrade is gone")

// classAfter returns the class that has the new code, and the options of the old one.
func (u *Upgrade) classAfter(old *ipc.Class) (*ipc.Class, error) {
	class, given := u.Code.Class, &u.Code.Class.Options
	_, wasPython := old.Options.Env[ipc.PythonVariable]
	_, isPython := given.Env[ipc.PythonVariable]
	if old.Options.Actor == nil || given.Actor == nil || wasPython != isPython {
		return nil, model.Fail(model.CodeRefused, "the new code of an actor must be in the language of the old")
	}
	env := map[string]string{}
	maps.Copy(env, old.Options.Env)
	delete(env, ipc.ArchivesVariable)
	maps.Copy(env, given.Env)
	env[model.UpgradeVariable] = u.Actor.String()

	actor := *old.Options.Actor
	actor.Class, actor.Meta = given.Actor.Class, given.Actor.Meta
	class.Options = old.Options
	class.Options.Actor, class.Options.Env, class.Options.NumReturns = &actor, env, 1
	return &class, nil
}

// classOf asks the owner of the session's job for the class of an actor's constructor.
func (s *session) classOf(ctx context.Context, actor model.TaskID) (*ipc.Class, error) {
	handle := []model.ObjectID{actor.Object(model.HandleIndex)}
	encoded, err := s.ask(ctx, requestClass(model.Request{Op: model.OpActorClass}), ipc.AppendArgs(nil, nil, handle))
	if err != nil {
		return nil, err
	}
	class := &ipc.Class{}
	if err := ipc.Unmarshal(encoded, class); err != nil {
		return nil, finalError{err}
	}
	return class, nil
}

// ask makes a call that the job's owner answers itself, and returns the answer. If that is a failure, the error is a
// finalError.
func (s *session) ask(ctx context.Context, class *ipc.Class, args []byte) ([]byte, error) {
	answer, err := s.call(ctx, class, args)
	if err != nil || answer.Kind != ipc.ValueFailed {
		return answer.Bytes, err
	}
	err = refusal(answer.Bytes)
	var cause model.Failure
	if f, _ := errors.AsType[*model.Failure](err); f != nil && ipc.Unmarshal(f.Inner, &cause) == nil {
		f.Message += ": " + cause.Message
	}
	return nil, finalError{err}
}
