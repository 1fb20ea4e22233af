package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/network/member"
)

const (
	// decideEvery is the time between two steps of the loop.
	decideEvery = time.Second
	// callTimeout bounds one call of the provider.
	callTimeout = 10 * time.Minute
	// removePause is the time before a removal that failed is tried again.
	removePause = 30 * time.Second
	// atOnce is the most calls of the provider that run concurrently.
	atOnce = 32
	// tokenTTL is how long the token with which a machine joins is valid.
	tokenTTL = 30 * 24 * time.Hour
)

// loop carries out the autoscaler's decisions. Only the goroutine of run touches the state: calls of the
// provider hand their results back as functions.
type loop struct {
	*State
	// dir is the cluster's folder.
	dir Dir
	// notes gets the messages for the user.
	notes io.Writer
	// from adds and removes the machines.
	from provider.Provider
	// key signs the tokens by which machines join. It is nil in the cleaner.
	key *member.Authority
	// local is the peer on this machine through which the loop sees the cluster.
	local *localPeer

	// results carries functions that the goroutine of run is to call.
	results chan func()
	// turns is a semaphore that admits atOnce calls of the provider.
	turns chan struct{}
	// calls counts the goroutines that call the provider. run waits for them before it returns.
	calls sync.WaitGroup

	// cleaning says that this process is the cleaner: it adds no machine, and ends with the last one.
	cleaning bool
	// lastNote is the latest message. One that equals it is not printed again.
	lastNote string

	// observed is when the cluster last answered. The next three fields are as of that time.
	observed time.Time
	// wasCutOff is what CutOff reported.
	wasCutOff bool
	// jobs is the number of running jobs. When it falls, a job has ended.
	jobs int
	// joinAddrs are the addresses at which a new machine looks for the cluster.
	joinAddrs []string
	// listed is when recordJobEnds last ran.
	listed time.Time

	// polling says that a call of the provider's Look is under way.
	polling bool
	// polled is when the last one returned, and pollPause is the least time from then to the next.
	polled    time.Time
	pollPause time.Duration
	// absent are the machines that it was last due to be asked about. A change resets pollPause.
	absent []provider.Machine
}

func newLoop(d Dir, s *State, notes io.Writer) *loop {
	return &loop{
		State: s, dir: d, notes: notes, from: s.Config.provider(d),
		results: make(chan func()), turns: make(chan struct{}, atOnce),
	}
}

// run takes a step every second, and applies the provider's results, until ctx ends or a cleaner has no machine left.
// It restarts the peer of this machine if that ends.
func (l *loop) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer l.calls.Wait()
	defer cancel()
	tick := time.NewTicker(decideEvery)
	defer tick.Stop()
	l.carryOn(ctx)
	for err := l.step(ctx); !l.cleaning || len(l.Machines) > 0; {
		if err != nil && ctx.Err() == nil {
			l.note("%s", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-l.local.ended:
			l.note("the peer of this machine has ended, and is started again: %s", provider.Tail(l.local.log))
			time.Sleep(decideEvery) // when the machine shuts down, this process gets its signal meanwhile
			if ctx.Err() != nil {
				return nil
			}
			if err = l.startPeer(); err != nil {
				return err
			}
			err = l.stopCleaner(l.dir) // the next one gets the new addresses
		case apply := <-l.results:
			apply()
			err = nil
		case <-tick.C:
			err = l.step(ctx)
		}
	}
	l.note("no machine is left")
	return nil
}

// step looks at the cluster, decides, and begins what was decided.
func (l *loop) step(ctx context.Context) error {
	if err := l.observe(ctx); err != nil {
		return errors.Join(fmt.Errorf("ask the peer of this machine: %w", err), l.dir.save(l.State))
	}
	l.pollProvider(ctx)
	l.dir.ReadDrained(l.State)
	plan := autoscaler.Decide(time.Now(), &l.Cluster)
	for _, r := range plan.Remove {
		l.remove(ctx, r)
	}
	if l.cleaning {
		return l.dir.save(l.State)
	}
	if err := l.keepCleaner(); err != nil {
		return fmt.Errorf("no machine is added while the cleaner cannot be started: %w", err)
	}
	l.reportUnfit(plan.Unfit)
	known := len(l.Machines)
	for _, a := range plan.Add {
		l.Named++
		name := fmt.Sprintf("raygo-%.8s-%d", l.key.ClusterID(), l.Named)
		l.Machines = append(l.Machines, &autoscaler.Machine{
			Machine: provider.Machine{Name: name, Host: l.Pools[a.Pool].Host}, Pool: a.Pool, Kept: a.Kept, Adding: true,
			Retry: l.Pools[a.Pool].Failures > 0,
		})
	}
	if err := l.dir.save(l.State); err != nil {
		l.Machines = l.Machines[:known]
		return fmt.Errorf("no machine is added while the state file cannot be written: %w", err)
	}
	for _, m := range l.Machines[known:] {
		l.add(ctx, m)
	}
	return nil
}

// add has the provider start a machine that is in the saved state already. If that fails, it is removed again.
func (l *loop) add(ctx context.Context, m *autoscaler.Machine) {
	l.note("adding %s", m.Machine)
	token, err := l.key.NewToken(member.ClusterUser, member.RolePeer, tokenTTL, time.Now(), l.joinAddrs)
	script := l.script(m.Name, m.Kept, token.String())
	l.call(ctx, func(limited context.Context) func() {
		if err == nil {
			err = l.from.Add(limited, m.Machine, script)
		}
		return func() {
			m.Adding, m.Seen = false, time.Now()
			if err != nil { // it may be half there
				m.Unstarted = true
				l.failed(m, "could not be added: "+err.Error())
				l.remove(ctx, autoscaler.Removal{Machine: m})
			}
		}
	})
}

// failed records in its pool that a machine did not start, and tells the user when the next try is.
func (l *loop) failed(m *autoscaler.Machine, why string) {
	pool := &l.Pools[m.Pool]
	pool.Failed(time.Now(), m.String()+" "+why)
	l.note("%s; failure %d in a row, the next try is in %s at the earliest",
		pool.Failure, pool.Failures, time.Until(pool.Retry).Round(time.Second))
}

// remove has the provider remove a machine, and tries again after a failure, unless the machine
// never started. The machine counts towards the maximum until then.
func (l *loop) remove(ctx context.Context, r autoscaler.Removal) {
	m := r.Machine
	m.Removing = true
	local, peer := l.local, m.Peer
	l.call(ctx, func(limited context.Context) func() {
		output, err := l.from.Remove(limited, m.Machine)
		unsaved := local.unsavedOf(limited, peer)
		return func() {
			for _, text := range unsaved {
				l.note("%s: %s", m.Machine, text)
			}
			switch {
			case r.Failure && output != "":
				l.failed(m, r.Why+": "+output)
			case r.Failure:
				l.failed(m, r.Why)
			case r.Why != "":
				l.note("%s %s", m.Machine, r.Why)
			}
			if err != nil && !m.Unstarted {
				l.note("remove %s: %s; trying again in %s", m.Machine, err, removePause)
				l.later(ctx, removePause, func() { l.remove(ctx, autoscaler.Removal{Machine: m}) })
				return
			}
			if err != nil && m.Host == "" {
				l.note("%s has not started, and could not be removed: %s", m.Machine, err)
			}
			l.noteEnded(m)
			l.Machines = slices.DeleteFunc(l.Machines, func(other *autoscaler.Machine) bool { return other == m })
		}
	})
}

// call runs work in a new goroutine, within the limits atOnce and callTimeout. work must not touch
// the state. It returns a function that may, and the loop's goroutine calls that.
func (l *loop) call(ctx context.Context, work func(context.Context) func()) {
	l.calls.Go(func() {
		l.turns <- struct{}{}
		limited, cancel := context.WithTimeout(ctx, callTimeout)
		apply := work(limited)
		cancel()
		<-l.turns
		l.post(ctx, apply)
	})
}

// later has the loop run a function after a pause.
func (l *loop) later(ctx context.Context, pause time.Duration, apply func()) {
	time.AfterFunc(pause, func() { l.post(ctx, apply) })
}

// post has the loop run a function, unless ctx ends first.
func (l *loop) post(ctx context.Context, apply func()) {
	if ctx.Err() != nil {
		return
	}
	select {
	case l.results <- apply:
	case <-ctx.Done():
	}
}

// reportUnfit replaces State.Unfit, and tells the user of the demands that are new in it.
func (l *loop) reportUnfit(demands []autoscaler.Demand) {
	reported := l.Unfit
	l.Unfit = nil
	for _, d := range demands {
		text := show.Quantities(d.Shape)
		if d.Selector != "" {
			text += "; labels " + d.Selector
		}
		if !slices.Contains(reported, text) {
			l.note("tasks wait for {%s}, which none of these machines has", text)
		}
		l.Unfit = append(l.Unfit, text)
	}
}

// note prints a message with the time, unless it repeats the last one.
func (l *loop) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != l.lastNote {
		l.lastNote = text
		fmt.Fprintln(l.notes, time.Now().Format(time.DateTime), text)
	}
}
