package launch

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// ofMachine are machine-specific variables. Workers get the peer's values, unless the driver is on the same machine.
var ofMachine = []string{
	"PATH", "HOME", "USER", "LOGNAME", "SHELL", "LD_LIBRARY_PATH", "GOROOT", "GOPATH", "GOCACHE", "GOMODCACHE",
	"GOCOVERDIR", "SSL_CERT_FILE", "SSL_CERT_DIR", "PYTHONPATH", "CUDA_DEVICE_ORDER",
}

// ofProgram are also taken from the peer if the driver sends no environment. The peer's other
// variables may hold secrets.
var ofProgram = []string{"LANG", "LANGUAGE", "TZ", "GODEBUG", "GOTRACEBACK", "GORACE"}

// ofSession are variables of a driver that are dropped on other machines. A name that ends in _ is
// a prefix.
var ofSession = []string{
	"PWD", "OLDPWD", "HOSTNAME", "TMP", "TEMP", "TEMPDIR", "LD_PRELOAD", "MAIL",
	"DISPLAY", "WAYLAND_DISPLAY", "XAUTHORITY", "XDG_", "SSH_", "DBUS_",
	"NOTIFY_SOCKET", "JOURNAL_STREAM", "INVOCATION_ID", "WATCHDOG_", "LISTEN_",
	"SLURM_", "SLURMD_", "PMI_", "PMIX_",
}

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
	vars := map[string]string{}
	add := func(from []string, wanted func(name string) bool) {
		for _, kv := range from {
			if k, v, ok := strings.Cut(kv, "="); ok && wanted(k) {
				vars[k] = v
			}
		}
	}
	unsaid := len(s.Driver) == 0
	if unsaid || s.Away {
		add(own, func(k string) bool {
			return slices.Contains(ofMachine, k) ||
				unsaid && (slices.Contains(ofProgram, k) || strings.HasPrefix(k, "LC_"))
		})
	}
	add(s.Driver, func(k string) bool {
		return !s.Away || !slices.Contains(ofMachine, k) && !isOfSession(k) && !slices.Contains(deviceLists, k)
	})
	vars["TMPDIR"] = tmp
	for k, v := range s.Env {
		vars[k] = v
	}
	if s.Adjust != nil {
		s.Adjust(vars)
	}
	vars["RAYGO_WORKER_FD"] = workerFD
	showGPUs(vars, own, s, hasGPUs)
	out := make([]string, 0, len(vars))
	for k, v := range vars {
		out = append(out, k+"="+v)
	}
	slices.Sort(out)
	return out
}

func isOfSession(name string) bool {
	return slices.ContainsFunc(ofSession, func(s string) bool {
		return name == s || strings.HasSuffix(s, "_") && strings.HasPrefix(name, s)
	})
}
