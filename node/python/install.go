package python

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/sdk/ipc"
)

const (
	installSeconds = 600
	// failureKept is how long a failed installation is not retried. Otherwise every waiting worker
	// would repeat it.
	failureKept = 30 * time.Second
	// workVariable lets a requirement name a file of the working directory. The name is Ray's.
	workVariable = "RAY_RUNTIME_ENV_CREATE_WORKING_DIR"
)

type failed struct {
	err error
	at  time.Time
}

// local matches a requirement whose text does not say what it installs: a file, or a variable.
var local = regexp.MustCompile(
	`^\s*(-[rce]|--(requirement|constraint|editable)|[./]|[\w.-]+/)|file:|\$\{|^[^:]*\.(whl|gz|zip)\b`)

// packages is a directory with the packages, which it installs unless the cache has them. The
// installer runs in the directory and the environment of like.
func (j *Job) packages(ctx context.Context, room Room, in *Interpreter, p *ipc.Packages, like Command) (string, error) {
	shelf, err := j.Cache.shelf(j.Identity)
	if err != nil {
		return "", err
	}
	key := slices.Concat([]string{in.Version, in.Path, p.Tool, p.Version}, p.Options, p.Requirements)
	if slices.ContainsFunc(p.Requirements, local.MatchString) {
		key = append(key, room.Dir(), like.Dir) // the next job's files may differ
	}
	dir := filepath.Join(shelf, hash(key...))
	unlock, err := j.Cache.lock(ctx, j, dir)
	if err != nil {
		return "", err
	}
	defer unlock()
	if !exists(dir) {
		if err := j.unlessFailed(dir, func() error { return j.install(ctx, room, in, p, like, dir) }); err != nil {
			return "", fmt.Errorf("install %s: %w", summary(p), err)
		}
	}
	if room.Sees(dir) {
		return dir, nil
	}
	own := filepath.Join(room.Dir(), "packages-"+filepath.Base(dir))
	if exists(own) {
		return own, nil
	}
	return own, copyTree(os.DirFS(dir), own)
}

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

// installer chooses the tool with the worker's $PATH and rights, which the peer does not have.
const installer = `tool=$1 version=$2 python=$3 target=$4; shift 4
with() {
	want=$1; shift
	if [ "$want" != pip ] && uv --version >/dev/null 2>&1; then
		uv pip install --python "$python" --compile-bytecode --target "$target" "$@"
	elif [ "$want" != uv ] && "$python" -c 'import pip' 2>/dev/null; then
		"$python" -m pip install --no-input --upgrade --target "$target" "$@"
	else
		echo "${want:-uv or pip} is needed on this peer: install it beside $python" >&2; exit 127
	fi
}
if [ -n "$version" ]; then
	with "" "$tool$version" || exit
	export PATH="$target/bin:$PATH" PYTHONPATH="$target"
fi
with "$tool" "$@"`

// install runs the installer in the room, and copies what it made to dir.
func (j *Job) install(
	ctx context.Context, room Room, in *Interpreter, p *ipc.Packages, c Command, dir string,
) (err error) {
	ctx, cancel := withSetupTimeout(ctx, p.Timeout)
	defer cancel()
	root, err := os.OpenRoot(room.Dir())
	if err != nil {
		return err
	}
	defer root.Close()
	stage := "install-" + rand.Text()
	list, target := stage+"/requirements.txt", stage+"/packages"
	defer func() { err = errors.Join(err, root.RemoveAll(stage)) }()
	lines := []byte(strings.Join(p.Requirements, "\n") + "\n")
	err = errors.Join(root.MkdirAll(target, 0o700), root.WriteFile(list, lines, 0o600), give(root, stage, room.User()))
	if err != nil {
		return err
	}
	room.Say("installing " + summary(p))
	c.Args = append([]string{
		"/bin/sh", "-c", installer, "sh", p.Tool, p.Version, in.Path,
		filepath.Join(room.Dir(), target), "-r", filepath.Join(room.Dir(), list),
	}, p.Options...)
	if err := room.Run(ctx, &c); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	made, err := fs.Sub(root.FS(), target) // keeps symbolic links from leading out of the room
	if err != nil {
		return err
	}
	return errors.Join(copyTree(made, dir), j.Cache.Prune())
}

// withSetupTimeout applies the Timeout of ipc.Packages.
func withSetupTimeout(ctx context.Context, seconds int) (context.Context, context.CancelFunc) {
	if seconds = cmp.Or(seconds, installSeconds); seconds < 0 {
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
