package python

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/rawjson"
)

// Sandbox is where the workers of a job run.
type Sandbox interface {
	// Dir is the job's directory, which workers see.
	Dir() string
	// User is who workers are, -1 for the user of this process.
	User() int
	// Sees reports whether workers can enter a directory.
	Sees(dir string) bool
	// Run runs a command to its end, with the rights of a worker. An error has its last output.
	Run(ctx context.Context, c *Command) error
	// Say tells the job's user why tasks wait.
	Say(text string)
}

// Command is a process to start.
type Command struct {
	// Args begin with the program, which is looked up on the process's own $PATH.
	Args []string
	// Dir is the working directory.
	Dir string
	// Moved says that Dir stands in for the driver's, which isolation keeps from the process.
	Moved bool
	// Forks says that the process can serve as a fork server: see launch.Spec.
	Forks bool
	// Changed is launch.Spec.Changed.
	Changed map[string]string
	// Adjust changes the environment that the process would have otherwise.
	Adjust func(vars map[string]string)
}

// Bundle is the file of a program.
type Bundle interface {
	io.ReaderAt
	Size() int64
}

// Job makes the commands for the workers of one job. It is safe for concurrent use.
type Job struct {
	// Program and Args are what the driver said of itself.
	Program *ipc.Python
	Args    []string
	// Away says that the driver is at another peer. Its paths are then not trusted.
	Away bool
	// Have are the peer's interpreters. Only says that the peer's user named them.
	Have []Interpreter
	Only bool
	// UV is the path of the peer's uv, if it has one.
	UV string
	// Stranger says that the workers run as a user of their own.
	Stranger bool
	// Cache keeps installed packages. Jobs share them if they have the same Identity.
	Cache    *Cache
	Identity string
	// Archive returns the path of the archive with a CID, once that is here.
	Archive func(ctx context.Context, cid string) (string, error)

	unpacked unpacked

	mu sync.Mutex // guards the fields below, and is held while the bundle is unpacked
	// listed caches the results of installed.
	listed map[string]string
	failed map[string]failed // installations, by their directory in the cache
}

// Platform is what a peer tells the scheduler that it has: see msg.Runs.
func Platform(machine string, versions []string) string {
	return strings.Join(append([]string{machine}, versions...), "+python")
}

// Builds is what a program tells the scheduler that it needs: see msg.Runs.
func Builds(p *ipc.Python) []string {
	versions := []string{p.Version}
	if p.ByUV {
		versions = append(versions, ipc.PythonByUV)
	}
	var builds []string
	for _, version := range versions {
		if len(p.Go) == 0 {
			builds = append(builds, "python"+version)
		}
		for _, machine := range p.Go {
			builds = append(builds, Platform(machine, []string{version}))
		}
	}
	return builds
}

// BuildsOnSharedDisk is what a program of this machine needs of a peer that has none of its Builds. An environment of
// conda or pixi has its own interpreter, so any peer of the same platform can look for it at its path. One that does
// not find it hands the tasks back.
func BuildsOnSharedDisk(p *ipc.Python) []string {
	machine := runtime.GOOS + "/" + runtime.GOARCH
	in, err := Look(p.Executable)
	if err != nil || len(p.Go) > 0 && !slices.Contains(p.Go, machine) || !exists(prefix(in.real)+"/conda-meta") {
		return nil
	}
	return []string{machine}
}

// Worker is the command of a worker for a class with the Env env. dir is the driver's working
// directory. It waits while packages are installed.
func (j *Job) Worker(ctx context.Context, box Sandbox, b Bundle, dir string, env map[string]string) (*Command, error) {
	files, err := j.files(ctx, box, b, programDir)
	if err != nil {
		return nil, fmt.Errorf("unpack the program: %w", err)
	}
	c := &Command{Dir: dir}
	if !box.Sees(dir) {
		c.Dir = filepath.Join(box.Dir(), jobdir.Work)
		c.Moved = exists(dir)
	}
	text, isPython := env[ipc.PythonVariable]
	if !isPython {
		program := filepath.Join(files, "go", runtime.GOOS+"-"+runtime.GOARCH)
		if !exists(program) {
			return nil, errors.New(`the job has no Go program: name one with raygo.init(runtime_env={"go": PATH})`)
		}
		c.Args = append([]string{program}, j.Args[min(1, len(j.Args)):]...)
		return c, nil
	}
	var setup setup
	if err := json.Unmarshal([]byte(text), &setup); err != nil {
		return nil, fmt.Errorf("read the runtime environment: %w", err)
	}
	s := j.startOf(box, files)
	s.Env = json.RawMessage(text)
	for i, own := range [][]byte{setup.Work, setup.Modules} {
		from := files
		if own != nil {
			if from, err = j.filesOfEnv(ctx, box, own); err != nil {
				return nil, fmt.Errorf("unpack the files of the runtime environment: %w", err)
			}
		}
		s.First = append(s.First, filepath.Join(from, []string{"work", "modules"}[i]))
	}
	if _, isArchive := ipc.ArchiveNamedBy(setup.Own); isArchive { // the worker unpacks a small one
		if s.Guest, err = j.filesOfEnv(ctx, box, setup.Own); err != nil {
			return nil, fmt.Errorf("unpack the modules of the runtime environment: %w", err)
		}
	}
	if exists(s.First[0]) {
		c.Dir, c.Moved = s.First[0], false
	}
	return c, j.complete(ctx, box, c, &setup, s)
}

// programDir is where a job's bundle is unpacked in its sandbox.
const programDir = jobdir.Program

// LeftBehind explains an error about a file that is missing beside the copy of a module. For other
// errors it returns "".
func LeftBehind(text string) string {
	if !strings.Contains(text, "No such file") || !strings.Contains(text, "/"+programDir+"/own/") {
		return ""
	}
	return "this peer has a copy of the program's modules, with no data files but those of up to 1 MiB in packages " +
		`that Git does not ignore: send the others with raygo.init(runtime_env={"working_dir": FOLDER})`
}

// files is the directory of the unpacked bundle. Each sandbox has its own, since tasks write there.
func (j *Job) files(ctx context.Context, box Sandbox, b Bundle, name string) (dir string, err error) {
	dir = filepath.Join(box.Dir(), name)
	if exists(dir) {
		return dir, nil
	}
	archives := bundle.Includes(b, b.Size())
	for i := range archives {
		if archives[i].File, err = j.Archive(ctx, archives[i].CID); err != nil {
			return "", err
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return bundle.Unpack(b, b.Size(), box.Dir(), name, box.User(), archives...)
}

// filesOfEnv is files for a field of an ipc.PythonEnv, which has a small bundle or names an archive.
func (j *Job) filesOfEnv(ctx context.Context, box Sandbox, field []byte) (string, error) {
	dir := jobdir.EnvPrefix + hash(string(field))
	name, isArchive := ipc.ArchiveNamedBy(field)
	if !isArchive {
		return j.files(ctx, box, bytes.NewReader(field), dir)
	}
	file, err := j.Archive(ctx, name)
	if err != nil {
		return "", err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return bundle.UnpackFile(file, box.Dir(), j.unpacked.nameIn(box.Dir(), name, dir), box.User())
}

// start is what raygo/_boot.py reads. It is a file, since a lock file is too long for a variable.
type start struct {
	Argv     []string
	First    []string // these come first in sys.path
	Layers   []string // then these folders of packages
	Packages string   // the one among them that the runtime_env has named; SDKs before 0.4.0 read only this
	Path     []string // the driver's own, if it is at this peer; the bundle's own/ comes last
	Guest    string   // the unpacked PythonEnv.Own
	SDK      string
	Env      json.RawMessage
}

// MarshalJSON keeps the bytes of arguments and paths.
func (s *start) MarshalJSON() ([]byte, error) {
	fields := map[string]any{
		"first": rawjson.Strings(s.First), "packages": rawjson.String(s.Packages), "path": rawjson.Strings(s.Path),
		"sdk": rawjson.String(s.SDK), "env": s.Env, "layers": rawjson.Strings(s.Layers),
	}
	if s.Guest != "" {
		fields["guest"] = rawjson.String(s.Guest)
	}
	if len(s.Argv) > 0 {
		fields["argv"] = rawjson.Strings(s.Argv)
	}
	return json.Marshal(fields)
}

// setup is an ipc.PythonEnv, with what the driver's interpreter was started with.
type setup struct {
	ipc.PythonEnv
	RawVars map[string]rawjson.String `json:"env_vars"` // in place of Vars
	// Changed has the variables that a submitted program has changed.
	Changed map[string]rawjson.String `json:"environ"`
	// Flags are the options by which the driver's Python hides installed packages.
	Flags map[string]string `json:"flags"`
}

func (j *Job) startOf(box Sandbox, files string) *start {
	s := &start{Argv: j.Args, SDK: filepath.Join(files, "sdk")}
	if !j.Away {
		// The originals have their data files beside them, and are compiled already.
		s.Path = slices.DeleteFunc(slices.Clone(j.Program.Path), func(entry string) bool {
			for !exists(entry) && filepath.IsAbs(entry) { // a folder in a zip file
				entry = filepath.Dir(entry)
			}
			return !box.Sees(entry)
		})
		if box.Sees(j.Program.SDK) {
			s.SDK = j.Program.SDK
		}
	}
	s.Path = append(s.Path, filepath.Join(files, "own"))
	return s
}

// write stores s in a file and returns its path. The file is named by its content, so the workers of a class share one.
func (s *start) write(box Sandbox) (string, error) {
	b, err := json.Marshal(s)
	if err != nil {
		return "", err
	}
	root, err := os.OpenRoot(box.Dir())
	if err != nil {
		return "", err
	}
	defer root.Close()
	name, tmp := "start-"+hash(string(b))+".json", rand.Text()
	err = errors.Join(root.WriteFile(tmp, b, 0o600), bundle.Give(root, tmp, box.User()), root.Rename(tmp, name))
	return filepath.Join(box.Dir(), name), err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
