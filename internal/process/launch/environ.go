package launch

import (
	"maps"
	"slices"
	"strconv"

	"github.com/raygo/raygo/internal/ipc"
)

// workerFD is the descriptor that workers find their connection at.
const workerFD = "3"

// withLimit sets GOMEMLIMIT, so that Go's collector works harder before the kernel kills the
// worker.
func (s *Spec) withLimit() *Spec {
	return s.withVariable("GOMEMLIMIT", strconv.FormatInt(s.Memory, 10))
}

// TierVariable has the tier of a worker that is isolated. A task can then tell its user why a
// command was denied a file.
const TierVariable = "RAYGO_TASK_ISOLATION"

// withVariable returns a copy of s that sets a variable, unless Env has it.
func (s *Spec) withVariable(name, value string) *Spec {
	own := *s
	own.Env = map[string]string{name: value}
	maps.Copy(own.Env, s.Env)
	return &own
}

// environ is the environment of a worker, given the peer's own.
func environ(own []string, s *Spec, tmp string, hasGPUs bool) []string {
	vars := s.inherited(variablesOf(own))
	vars["TMPDIR"] = tmp
	maps.Copy(vars, s.Env)
	if s.Adjust != nil {
		s.Adjust(vars)
	}
	vars["RAYGO_WORKER_FD"] = workerFD
	if socket := s.Env[ipc.JobSocketVariable]; socket != "" { // env_vars may be a copy of another process's variables
		vars[ipc.JobSocketVariable] = socket
	}
	// Its value has only chosen the worker. Without it, all cached functions share a fork server, and so their imports.
	if _, isCached := vars[ipc.CachedVariable]; isCached {
		vars[ipc.CachedVariable] = "1"
	}
	showDevices(vars, own, s, hasGPUs)
	out := make([]string, 0, len(vars))
	for k, v := range vars {
		out = append(out, k+"="+v)
	}
	slices.Sort(out)
	return out
}
