package replica

import (
	"errors"
	"fmt"
)

// damage is a panic about the contents of a log. Raft panics when a log contradicts itself, which a
// lost write or a faulty member can cause. That must cost one copy of one log, not the peer.
type damage struct{ error }

// must panics with damage if err is not nil. Log.guarded turns that into a closed log.
func must(err error) {
	if err != nil {
		panic(damage{err})
	}
}

// guarded runs f unless the log is closed, and closes it on damage. Other panics are bugs.
func (l *Log) guarded(f func()) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case damage:
			l.close(fmt.Errorf("the log is damaged: %w", r.error))
		default:
			panic(r)
		}
	}()
	if l.err == nil {
		f()
	}
}

// inRaft runs a call of raft with data from outside. Any panic in there is damage.
func inRaft(f func()) {
	defer func() {
		if r := recover(); r != nil {
			must(fmt.Errorf("%v", r))
		}
	}()
	f()
}

// quiet is raft's logger. The core does not log.
type quiet struct{}

func (quiet) Debug(...any)                {}
func (quiet) Debugf(string, ...any)       {}
func (quiet) Info(...any)                 {}
func (quiet) Infof(string, ...any)        {}
func (quiet) Warning(...any)              {}
func (quiet) Warningf(string, ...any)     {}
func (quiet) Error(...any)                {}
func (quiet) Errorf(string, ...any)       {}
func (q quiet) Fatal(v ...any)            { q.Panic(v...) }
func (q quiet) Fatalf(f string, v ...any) { q.Panicf(f, v...) }
func (quiet) Panic(v ...any)              { must(errors.New(fmt.Sprint(v...))) }
func (quiet) Panicf(f string, v ...any)   { must(fmt.Errorf(f, v...)) }
