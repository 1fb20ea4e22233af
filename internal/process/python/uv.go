package python

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/platform"
)

// FindUV returns the path of uv, or "". A peer that ssh or systemd has started lacks the folders of uv's own installer
// on its $PATH.
func FindUV() string {
	places := []string{"uv"}
	if self, err := platform.Executable(); err == nil {
		places = append(places, filepath.Join(filepath.Dir(self), "uv"))
	}
	if home, err := os.UserHomeDir(); err == nil {
		places = append(places, home+"/.local/bin/uv", home+"/.cargo/bin/uv")
	}
	for _, place := range places {
		if path, err := exec.LookPath(place); err == nil {
			return path
		}
	}
	return ""
}

// provide has uv find or download a Python, with the rights of a worker. uv keeps it in the workers' home. The way to
// ask for both in one command is an empty virtual environment.
func (j *Job) provide(ctx context.Context, box Sandbox, version string) (Interpreter, error) {
	name := "install-python-" + hash(version)
	dir := filepath.Join(box.Dir(), name)
	unlock, err := j.Cache.lock(ctx, j, dir)
	if err != nil {
		return Interpreter{}, err
	}
	defer unlock()
	link := filepath.Join(dir, "bin", "python")
	if !exists(link) {
		err = j.unlessFailed(dir, func() error { return j.makeVenv(ctx, box, name, version) })
	}
	if err != nil {
		return Interpreter{}, fmt.Errorf("this peer lacks Python %s, and its uv cannot provide it: %w", version, err)
	}
	path, err := filepath.EvalSymlinks(link) // later jobs find their packages in the cache by this path
	return Interpreter{Version: version, Path: path}, err
}

func (j *Job) makeVenv(ctx context.Context, box Sandbox, name, version string) error {
	root, err := os.OpenRoot(box.Dir())
	if err != nil {
		return err
	}
	defer root.Close()
	err = errors.Join(root.RemoveAll(name), root.Mkdir(name, 0o700), bundle.Give(root, name, box.User()))
	if err != nil {
		return err
	}
	ctx, cancel := withSetupTimeout(ctx, 0)
	defer cancel()
	box.Say("getting Python " + version + " from uv")
	dir := filepath.Join(box.Dir(), name)
	err = box.Run(ctx, &Command{
		Args: []string{j.UV, "venv", "--no-project", "--allow-existing", "--python=" + version, dir}, Dir: dir,
		Adjust: func(map[string]string) {},
	})
	return cmp.Or(context.Cause(ctx), err)
}

// isUVRun reports whether a command is uv run, with any options.
func isUVRun(command []string) bool {
	return len(command) > 0 && filepath.Base(command[0]) == "uv" && slices.Contains(command, "run")
}

// inWorkersProject has uv run look for its project in the worker's directory. By itself it would look beside the script
// that it runs, which is raygo's. Any other command stays as it is.
func inWorkersProject(command []string) []string {
	namesProject := slices.ContainsFunc(command, func(word string) bool {
		return strings.HasPrefix(word, "--project") || word == "--no-project"
	})
	if !isUVRun(command) || namesProject {
		return command
	}
	return slices.Concat(command[:1], []string{"--project=."}, command[1:])
}
