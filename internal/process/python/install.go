package python

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed" // for the installer
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
)

const (
	installSeconds = 600
	// failureKept is how long a failed installation is not retried. Otherwise every waiting worker
	// would repeat it.
	failureKept = 30 * time.Second
	// workVariable lets a requirement name a file of the working directory. The name is Ray's.
	workVariable = "RAY_RUNTIME_ENV_CREATE_WORKING_DIR"
	// constraintsFile has the Constraints of ipc.Packages.
	constraintsFile = "raygo-constraints.txt"
)

// failed records an installation that failed, and when.
type failed struct {
	err error
	at  time.Time
}

// local matches a requirement whose text does not say what it installs: a file, or a variable.
var local = regexp.MustCompile(
	`^\s*(-[rce]|--(requirement|constraint|editable)|[./]|[\w.-]+/)|file:|\$\{|^[^:]*\.(whl|gz|zip)\b`)

// packages is a directory with the packages, which it installs unless the cache has them. The
// installer runs in the directory and the environment of like.
func (j *Job) packages(
	ctx context.Context, box Sandbox, in *Interpreter, p *ipc.Packages, like Command, installed string,
) (string, error) {
	shelf, err := j.Cache.shelf(j.Identity)
	if err != nil {
		return "", err
	}
	key := slices.Concat([]string{in.Version, in.Path, installed, toolOf(p), p.Version},
		p.Options, p.Requirements, p.Constraints)
	isLocal := func(line string) bool { return line != "-c "+constraintsFile && local.MatchString(line) }
	if slices.ContainsFunc(slices.Concat(p.Requirements, p.Constraints), isLocal) {
		key = append(key, box.Dir(), like.Dir) // the next job's files may differ
	}
	dir := filepath.Join(shelf, hash(key...))
	unlock, err := j.Cache.lock(ctx, j, dir)
	if err != nil {
		return "", err
	}
	defer unlock()
	if !exists(dir) {
		install := func() error { return j.install(ctx, box, in, p, like, installed, dir) }
		if err := j.unlessFailed(dir, install); err != nil {
			return "", fmt.Errorf("install %s: %w", summary(p), err)
		}
	}
	if box.Sees(dir) {
		return dir, nil
	}
	own := filepath.Join(box.Dir(), "packages-"+filepath.Base(dir))
	if exists(own) {
		return own, nil
	}
	return own, copyTree(os.DirFS(dir), own, false)
}

// toolOf is the installer's argument TOOL.
func toolOf(p *ipc.Packages) string {
	if p.Tool == "" && p.AsPip {
		return "as-pip"
	}
	return p.Tool
}

// withPeersSettings gives an installer those of the peer's variables for pip and uv that the job does
// not set. They may hold passwords, so this is only for jobs of the peer's own user.
func withPeersSettings(c Command) *Command {
	adjust := c.Adjust
	c.Adjust = func(vars map[string]string) {
		for _, kv := range os.Environ() {
			name, value, _ := strings.Cut(kv, "=")
			if strings.HasPrefix(name, "PIP_") || strings.HasPrefix(name, "UV_") {
				vars[name] = cmp.Or(vars[name], value)
			}
		}
		adjust(vars)
	}
	return &c
}

// unlessFailed runs install, unless it failed for dir within failureKept, in which case it returns that error again.
func (j *Job) unlessFailed(dir string, install func() error) error {
	j.mu.Lock()
	last := j.failed[dir]
	j.mu.Unlock()
	if last.err != nil && time.Since(last.at) < failureKept {
		return last.err
	}
	err := install()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed == nil {
		j.failed = map[string]failed{}
	}
	j.failed[dir] = failed{err, time.Now()}
	return err
}

// installer is the script that lists and installs packages. It chooses the tool with the worker's
// $PATH and rights, which the peer does not have.
//
//go:embed install.py
var installer []byte

// stage makes a new directory in the sandbox for a run of the installer, with the script and other
// files in it.
func stage(box Sandbox, root *os.Root, files map[string][]byte) (name string, err error) {
	name = "install-" + rand.Text()
	err = errors.Join(root.MkdirAll(name+"/packages", 0o700), root.WriteFile(name+"/install.py", installer, 0o600))
	for file, content := range files {
		err = errors.Join(err, root.WriteFile(name+"/"+file, content, 0o600))
	}
	return name, errors.Join(err, bundle.Give(root, name, box.User()))
}

// maxInstalled bounds the list of installed packages, in bytes.
const maxInstalled = 4 << 20

// installed lists the packages that workers have without a runtime_env. Only what they lack is
// installed, so that a task has the numpy that its driver pickles with.
func (j *Job) installed(ctx context.Context, box Sandbox, in *Interpreter, s *setup, c Command) (_ string, err error) {
	if s.namesPython() {
		return "", nil // workers run another Python
	}
	flags := slices.Sorted(maps.Values(s.Flags))
	key := hash(in.Path, c.Dir, fmt.Sprint(flags, s.RawVars, s.callers())) // a command may change its environment
	j.mu.Lock()
	list, known := j.listed[key]
	j.mu.Unlock()
	if known {
		return list, nil
	}
	root, err := os.OpenRoot(box.Dir())
	if err != nil {
		return "", err
	}
	defer root.Close()
	name, err := stage(box, root, map[string][]byte{"installed": nil})
	defer func() { err = errors.Join(err, root.RemoveAll(name)) }()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(box.Dir(), name)
	c.Args = slices.Concat([]string{in.Path}, flags, []string{dir + "/install.py", "list", dir + "/installed"})
	if err := box.Run(ctx, &c); err != nil {
		return "", err
	}
	f, err := root.OpenFile(name+"/installed", os.O_RDONLY|syscall.O_NONBLOCK, 0) // a task may have put a pipe there
	if err != nil {
		return "", err
	}
	defer f.Close()
	if st, err := f.Stat(); err != nil || !st.Mode().IsRegular() || st.Size() > maxInstalled {
		return "", cmp.Or(err, fmt.Errorf("the list is not a file of up to %d MiB", maxInstalled>>20))
	}
	b, err := io.ReadAll(io.LimitReader(f, maxInstalled))
	if err != nil {
		return "", err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.listed == nil {
		j.listed = map[string]string{}
	}
	j.listed[key] = string(b)
	return string(b), nil
}

// install runs the installer in the sandbox, and copies what it made to dir.
func (j *Job) install(
	ctx context.Context, box Sandbox, in *Interpreter, p *ipc.Packages, c Command, installed, dir string,
) (err error) {
	ctx, cancel := withSetupTimeout(ctx, p.Timeout)
	defer cancel()
	root, err := os.OpenRoot(box.Dir())
	if err != nil {
		return err
	}
	defer root.Close()
	name, err := stage(box, root, map[string][]byte{
		"requirements.txt": []byte(strings.Join(p.Requirements, "\n") + "\n"), "installed": []byte(installed),
		constraintsFile: []byte(strings.Join(p.Constraints, "\n")),
	})
	defer func() { err = errors.Join(err, root.RemoveAll(name)) }()
	if err != nil {
		return err
	}
	box.Say("installing " + summary(p))
	at := filepath.Join(box.Dir(), name)
	c.Args = append([]string{in.Path, at + "/install.py", "install", toolOf(p), p.Version, at}, p.Options...)
	if err := box.Run(ctx, &c); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	made, err := fs.Sub(root.FS(), name+"/packages") // keeps symbolic links from leading out of the sandbox
	if err != nil {
		return err
	}
	return errors.Join(copyTree(made, dir, true), j.Cache.Prune())
}

// withSetupTimeout applies the Timeout of ipc.Packages.
func withSetupTimeout(ctx context.Context, seconds int) (context.Context, context.CancelFunc) {
	seconds = cmp.Or(seconds, installSeconds)
	if seconds < 0 {
		return context.WithCancel(ctx)
	}
	late := fmt.Errorf("not done after %d s: raise setup_timeout_seconds in the config of runtime_env", seconds)
	return context.WithTimeoutCause(ctx, time.Duration(seconds)*time.Second, late)
}

var packageName = regexp.MustCompile(`^\w[\w.-]*(\[[\w,-]*\])?([<>=!~]=?[\w.*]+)?`)

// summary names the first packages. It leaves addresses out, which may hold passwords.
func summary(p *ipc.Packages) string {
	var names []string
	for _, line := range p.Requirements {
		if name := packageName.FindString(line); name != "" {
			names = append(names, name)
		}
	}
	if len(names) > 3 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:3], ", "), len(names)-3)
	}
	return cmp.Or(strings.Join(names, ", "), "packages")
}
