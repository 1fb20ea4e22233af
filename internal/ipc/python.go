package ipc

// Python describes a program with Python code. Its driver says this in the Hello.
//
// Such a program is a bundle: a zip file that peers keep and fetch by CID, as they do a Go
// executable. All of its parts are optional:
//
//	work/        the working directory of Python tasks (working_dir)
//	modules/     modules that the driver named (py_modules)
//	own/         modules that were found beside the driver
//	sdk/         the package raygo and what it imports
//	layout.json  where the driver has those modules; only sdk/ reads it
//	go/OS-ARCH   a Go executable that registers functions
//
// Files of work/ and modules/ may be in archives that the bundle only names: see internal/bundle/included.go.
type Python struct {
	// Version is the driver's major.minor. Workers have the same: functions travel as bytecode.
	Version string `cbor:"1,keyasint" json:"version"`
	// Executable, Path and SDK are the driver's interpreter, its sys.path and the folder that has
	// its package raygo. Workers on the driver's machine use them.
	Executable string   `cbor:"2,keyasint" json:"executable"`
	Path       []string `cbor:"3,keyasint,omitempty" json:"path"`
	SDK        string   `cbor:"4,keyasint" json:"sdk"`
	// Bundle is the driver's file descriptor for the bundle. It stays open until the Welcome. Except on
	// Linux, it is also sent with the first byte of the Hello.
	Bundle int `cbor:"5,keyasint" json:"bundle"`
	// Go lists the os/arch of the Go executables in the bundle.
	Go []string `cbor:"6,keyasint,omitempty" json:"go"`
	// LeftBehind has what the bundle lacks of working_dir and py_modules.
	LeftBehind []LeftBehind `cbor:"20,keyasint,omitempty" json:"-"`
	// Local says that the bundle lacks own/ and sdk/: the driver has a peer to itself.
	Local bool `cbor:"7,keyasint,omitempty" json:"local"`
	// ByUV says that uv runs the program. A peer that lacks the Version may then have uv provide it.
	ByUV bool `cbor:"8,keyasint,omitempty" json:"by_uv,omitempty"`
}

// PythonByUV stands among a peer's versions of Python if it has uv, which can provide any other.
const PythonByUV = "uv"

// PythonVariable in the Env of a class says that its tasks run in Python workers. All other tasks
// run in Go workers. Its value is a PythonEnv in JSON; peers pass on fields that they do not know.
const PythonVariable = "RAYGO_RUNTIME_ENV"

// PythonEnv says how the Python workers of a class are set up.
type PythonEnv struct {
	// Vars are environment variables. ${NAME} in a value stands for the worker's own.
	Vars map[string]string `json:"env_vars,omitempty"`
	// Command takes the place of the interpreter, as "uv run python" does.
	Command []string `json:"command,omitempty"`
	// Install are packages that come before those of the interpreter.
	Install *Packages `json:"install,omitempty"`
	// Needs are the requirements of the wheels among the modules.
	Needs []string `json:"needs,omitempty"`
	// Caller is the environment of the program that made the call. Command and Conda take its place.
	Caller *CallersPython `json:"caller,omitempty"`
	// Timeout bounds the installation of each of those two, as that of Packages does.
	Timeout int `json:"timeout,omitempty"`
	// WorkURLs has at most one archive, which takes the place of work/. Those of ModulesURLs come after modules/.
	WorkURLs    []string `json:"work_urls,omitempty"`
	ModulesURLs []string `json:"modules_urls,omitempty"`
	// Conda is an environment whose Python takes the place of the interpreter and of Command.
	Conda *Conda `json:"conda,omitempty"`
	// Work and Modules are small bundles that take the place of the job's work/ and modules/. Own does so for
	// own/ and layout.json, if the task is of another job's program. Each may name an archive instead.
	Work    []byte `json:"work,omitempty"`
	Modules []byte `json:"modules,omitempty"`
	Own     []byte `json:"own,omitempty"`
}

// CallersPython is a Python environment that a peer reproduces: one that uv run has made, or one that a submitted
// command or a task has started a program in.
type CallersPython struct {
	// Version and Executable, if set, take the place of those of Python. A relative Executable is in work/.
	Version    string `json:"version,omitempty"`
	Executable string `json:"executable,omitempty"`
	// Installed has a requirement for each of its packages, by NAME-VERSION as in the name of a .dist-info folder.
	// If markers choose among its builds, it has a line for each.
	Installed map[string]string `json:"installed,omitempty"`
	// System is the GOOS of the caller, unless that is Linux. On another system its packages may require more.
	System string `json:"system,omitempty"`
	// Indexes are lines of a requirements file that say where those come from. Comments on them and on
	// the requirements tie packages to indexes: see raygo/_env/_indexes.py.
	Indexes []string `json:"indexes,omitempty"`
}

// Inventory tells a job's drivers of the packages of a Python worker, so that they can warn of other versions.
type Inventory struct {
	// Host names the worker's machine.
	Host string `cbor:"1,keyasint"`
	// Packages has NAME-VERSION for each, with spaces between them.
	Packages string `cbor:"2,keyasint"`
}

// MaxInventory bounds the Size of an Inventory that is passed on. That is room for some 3,000 packages.
const MaxInventory = 64 << 10

// Size counts its bytes. It is 0 for nil.
func (i *Inventory) Size() int {
	if i == nil {
		return 0
	}
	return len(i.Host) + len(i.Packages)
}

// Conda is a conda environment. It has either a Name or a Spec.
type Conda struct {
	// Name is the name or the path of an environment that the peer has.
	Name string `json:"name,omitempty"`
	// Spec is the text of an environment.yml, written as JSON.
	Spec string `json:"spec,omitempty"`
	// Timeout is as that of Packages.
	Timeout int `json:"timeout,omitempty"`
}

// Packages are Python packages to install. A peer installs equal ones once.
type Packages struct {
	// Requirements are the lines of a requirements file.
	Requirements []string `json:"requirements"`
	// Tool is "uv" or "pip", and Options are flags of its install command. Without a Tool it is
	// uv where the peer has that, else pip, unless AsPip is set.
	Tool    string   `json:"tool,omitempty"`
	Options []string `json:"options,omitempty"`
	// AsPip asks for what pip would install. uv then only stands in for a missing pip, with pip's settings.
	AsPip bool `json:"as_pip,omitempty"`
	// Constraints are the lines of a file that Requirements name as "-c raygo-constraints.txt".
	Constraints []string `json:"constraints,omitempty"`
	// Version, as "==24.0", has that release of Tool installed first, among the packages, and used.
	Version string `json:"version,omitempty"`
	// Timeout bounds the installation, in seconds. 0 is ten minutes; less is no bound.
	Timeout int `json:"timeout,omitempty"`
}

// FromGo begins the Signature of a Python function that Go calls by its name, module.function. A
// list with commas follows, for the result and then each parameter. An entry is empty, or the
// element type of a slice that travels in FormatRaw, as numpy writes it: "go:,f4,u1".
//
// A Go function that Python calls has an empty Signature. Only bytes travel in FormatRaw then.
const FromGo = "go:"

// LeftBehind names files of a program's folder that one rule has kept from travelling with it. A peer adds the rule to
// an error that misses one of them.
type LeftBehind struct {
	// Rule is a clause that follows "was not sent, because", with the remedy.
	Rule string `cbor:"1,keyasint"`
	// Paths are files, directories or patterns of path.Match, relative to the folder.
	Paths []string `cbor:"2,keyasint"`
}
