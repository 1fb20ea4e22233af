package launch

import (
	"maps"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/devices"
)

// This file decides whose variable a worker gets: its program's or its peer's. docs/reference/variables.md has the
// same rules as a table.

// names is a list of variables, in which * stands for any text.
type names []string

func (n names) has(name string) bool {
	return slices.ContainsFunc(n, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // a malformed pattern matches nothing
		return matches
	})
}

var (
	// ofMachine are the peer's for every job, unless the driver is at that peer.
	ofMachine = names{
		"PATH", "HOME", "USER", "LOGNAME", "SHELL", "LD_LIBRARY_PATH", "GOROOT", "GOPATH", "GOCACHE", "GOMODCACHE",
		"GOCOVERDIR", "SSL_CERT_FILE", "SSL_CERT_DIR", "PYTHONPATH", "CUDA_DEVICE_ORDER", "DYLD_*",
	}
	// ofProgram are taken from the peer only if the driver sends no environment.
	ofProgram = names{"LANG", "LANGUAGE", "LC_*", "TZ", "GODEBUG", "GOTRACEBACK", "GORACE"}
	// ofSession are variables of a driver that are dropped at other peers.
	ofSession = names{
		"PWD", "OLDPWD", "HOSTNAME", "TMP", "TEMP", "TEMPDIR", "LD_PRELOAD", "MAIL",
		"DISPLAY", "WAYLAND_DISPLAY", "XAUTHORITY", "XDG_*", "SSH_*", "DBUS_*",
		"NOTIFY_SOCKET", "JOURNAL_STREAM", "INVOCATION_ID", "WATCHDOG_*", "LISTEN_*",
		"SLURM_*", "SLURMD_*", "PMI_*", "PMIX_*",
	}

	// ownAddress are those by which a library is told the IP address of its machine.
	ownAddress = names{"VLLM_HOST_IP", "VLLM_NIXL_SIDE_CHANNEL_HOST", "SGLANG_HOST_IP", "POD_IP", "MY_POD_IP"}
	// ofNetwork and ofFolders describe a machine. A program's values serve where the peer has none, since the machines
	// of a cluster are often alike.
	ofNetwork = slices.Concat(ownAddress, names{
		"HOST_IP", "*_IFNAME", "NCCL_IB_HCA", "NCCL_IB_GID_INDEX", "NCCL_TOPO_FILE", "NVSHMEM_HCA_LIST",
		"UCX_NET_DEVICES", "FI_PROVIDER",
	})
	ofFolders = names{
		"CUDA_HOME", "CUDA_PATH", "CUDA_MPS_*_DIRECTORY", "ROCM_PATH", "JAVA_HOME", "HF_HOME", "HF_*_CACHE",
		"TORCH_HOME", "TRITON_CACHE_DIR", "VLLM_CACHE_ROOT", "UV_CACHE_DIR", "UV_PYTHON_INSTALL_DIR", "SCRATCH",
	}

	// ofPeerAlone set up the peer's own process, or the Python that started it. With a launcher's ranks, each worker
	// would take itself for that rank.
	ofPeerAlone = names{
		"RAYGO_*", "RAY_ADDRESS", "OTEL_*", "GOMAXPROCS", "GOMEMLIMIT", "GOGC", "PYTHON*", "VIRTUAL_ENV*", "CONDA_*",
		"UV_RUN_*", "_", "SHLVL", "PWD", "OLDPWD", "SSH_*", "DBUS_*", "XDG_RUNTIME_DIR",
		"NOTIFY_SOCKET", "JOURNAL_STREAM", "INVOCATION_ID", "WATCHDOG_*", "LISTEN_*",
		"SLURM_*TASK*", "SLURM_*PROC*", "SLURM_LOCALID", "SLURM_STEP*", "PMI_*", "PMIX_*", "OMPI_COMM_*",
	}
	// secrets are not taken from the peer, and not sent to the peers of other users, in any case of letters.
	secrets = names{
		"KEY", "*_KEY", "*_KEY_*", "*APIKEY*", "*TOKEN", "*TOKEN_*", "*SECRET*", "*PASSW*", "*_PASS", "*PASSPHRASE*",
		"*CREDENTIAL*", "*_AUTH", "*_AUTH_*",
	}
)

// privateVariable lists, with commas, more variables of the peer that no worker gets from it.
const privateVariable = "RAYGO_PRIVATE_ENV"

// urlWithPassword matches a value that has a URL such as postgres://ann:password@host.
var urlWithPassword = regexp.MustCompile(`://[^/@\s:]*:[^/@\s]+@`)

// SplitSecrets divides an environment of NAME=value into the variables that any peer may get, and the secrets.
func SplitSecrets(environment []string) (public, secret []string) {
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		if secrets.has(strings.ToUpper(name)) || urlWithPassword.MatchString(value) {
			secret = append(secret, variable)
		} else {
			public = append(public, variable)
		}
	}
	return public, secret
}

// variablesOf reads an environment of NAME=value.
func variablesOf(environment []string) map[string]string {
	vars := make(map[string]string, len(environment))
	for _, kv := range environment {
		if name, value, ok := strings.Cut(kv, "="); ok {
			vars[name] = value
		}
	}
	return vars
}

// Ambient returns Spec.Ambient, given the environments of a driver and of its peer.
func Ambient(driver, peer []string) []string {
	vars, peers := variablesOf(driver), variablesOf(peer)
	maps.DeleteFunc(vars, func(name, value string) bool {
		other, isSet := peers[name]
		return !isSet || other != value
	})
	return slices.Sorted(maps.Keys(vars))
}

// inherited returns the variables that a worker has from its program and from its peer.
func (s *Spec) inherited(peer map[string]string) map[string]string {
	offered := s.offeredBy(peer)
	vars := maps.Clone(offered)
	for name, value := range variablesOf(s.Driver) {
		_, peerHasIt := offered[name]
		if !s.Away || s.travels(name, value, peerHasIt) {
			vars[name] = value
		}
	}
	for name, value := range s.Changed {
		_, peerHasIt := offered[name]
		if fitsNetwork(name, value, peerHasIt) {
			vars[name] = value
		}
	}
	return vars
}

// offeredBy returns those of the peer's variables that the job may have.
func (s *Spec) offeredBy(peer map[string]string) map[string]string {
	private := names(slices.Concat(s.Private, strings.Fields(strings.ReplaceAll(peer[privateVariable], ",", " "))))
	offered := maps.Clone(peer)
	maps.DeleteFunc(offered, func(name, _ string) bool { return !s.mayHave(name, private) })
	return offered
}

// mayHave reports whether the job may have a variable of its peer.
func (s *Spec) mayHave(name string, private names) bool {
	sentNone := len(s.Driver) == 0
	switch {
	case ofMachine.has(name):
		return s.Away || sentNone
	case ofProgram.has(name):
		return sentNone
	case s.Trusted: // Its peer has no variables but those that the program had.
		return false
	case !s.Own, private.has(name):
		return false
	case s.isAtHome():
		return !ofPeerAlone.has(name) && !secrets.has(strings.ToUpper(name))
	}
	return ofNetwork.has(name)
}

// travels reports whether a variable of the driver holds at this peer, which is not the driver's.
func (s *Spec) travels(name, value string, peerHasIt bool) bool {
	switch {
	case ofMachine.has(name), ofSession.has(name), devices.IsList(name):
		return false
	case name == "LC_CTYPE" && value == "UTF-8": // the terminals of macOS set it, and Linux has no such locale
		return false
	case peerHasIt && (ofFolders.has(name) || slices.Contains(s.Ambient, name)):
		return false
	}
	return fitsNetwork(name, value, peerHasIt)
}

// fitsNetwork reports whether a program's variable agrees with what is known of this machine's network.
func fitsNetwork(name, value string, peerHasIt bool) bool {
	if peerHasIt {
		return !ofNetwork.has(name)
	}
	return !ownAddress.has(name) || isLocalIP(value)
}

// isLocalIP reports whether a text is an IP address that stands for this machine.
func isLocalIP(text string) bool {
	ip := net.ParseIP(text)
	addrs, _ := net.InterfaceAddrs() // without them a library is left to find its address
	return ip.IsLoopback() || ip.IsUnspecified() || slices.ContainsFunc(addrs, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	})
}

// loaderVariables returns the variables that macOS removes when it starts one of its own programs, such as env(1).
// As arguments of that program they reach its command.
func loaderVariables(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(variable string) bool {
		return !strings.HasPrefix(variable, "DYLD_")
	})
}
