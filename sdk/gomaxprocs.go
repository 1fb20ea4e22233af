package raygo

import (
	"fmt"
	"maps"
	"math"
	"strconv"
)

// LimitGOMAXPROCS sets GOMAXPROCS of a task or an actor to its [NumCPUs], rounded up and at least 1.
// By default a worker's goroutines and garbage collector may use all CPUs of the machine. Tasks with
// different limits do not share workers.
func LimitGOMAXPROCS() Option {
	return func(s *settings) error {
		if s.f.role == roleMethod {
			return fmt.Errorf("LimitGOMAXPROCS: %s is a method: give the option to the constructor", s.f.name)
		}
		s.limitProcs = true
		return nil
	}
}

// settleGOMAXPROCS puts the limit into the worker's environment. So it holds from the start of the
// process, when libraries size their pools of goroutines.
func (s *settings) settleGOMAXPROCS() {
	if !s.limitProcs {
		return
	}
	env := map[string]string{}
	maps.Copy(env, s.wire.Env)
	env["GOMAXPROCS"] = strconv.Itoa(max(1, int(math.Ceil(s.wire.CPU.Float()))))
	s.wire.Env = env
}
