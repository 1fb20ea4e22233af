package python

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
)

// stack is an interpreter with the folders of packages that have been put over its own so far.
type stack struct {
	job *Job
	box Sandbox
	in  *Interpreter
	// like gives installers their directory and environment.
	like Command
	// installed is what "install.py list" would write with the layers.
	installed string
	// layers are the folders, the topmost first.
	layers []string
}

// add puts a folder on top, with what is needed of p.
func (st *stack) add(ctx context.Context, p *ipc.Packages) error {
	dir, err := st.job.packages(ctx, st.box, st.in, p, st.like, st.installed)
	if err != nil {
		return err
	}
	entries := strings.Split(st.installed, "\x00")
	st.installed = strings.Join(slices.Insert(entries, 1, glob(dir, "*.dist-info")...), "\x00")
	st.layers = slices.Insert(st.layers, 0, dir)
	return nil
}

// lacking returns the requirements for those of ipc.CallersPython.Installed that workers would not import.
func (st *stack) lacking(wanted map[string]string) (requirements []string) {
	versions := map[string]string{}
	for _, path := range slices.Backward(strings.Split(st.installed, "\x00")[1:]) { // the first on sys.path counts
		name, version := nameAndVersion(strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)))
		versions[name] = version
	}
	for folder, requirement := range wanted {
		name, version := nameAndVersion(folder)
		// Commits share a version, and so may the builds of two indexes.
		isAmbiguous := strings.Contains(requirement, " @ ") || strings.HasSuffix(requirement, "&own-build=1")
		mayBeAnother := isAmbiguous && !st.in.isCallers
		if versions[name] != version || mayBeAnother {
			requirements = append(requirements, requirement)
		}
	}
	slices.Sort(requirements)
	return requirements
}

// nameAndVersion splits NAME-VERSION. Tools differ in how they spell a name.
func nameAndVersion(folder string) (name, version string) {
	name, version, _ = strings.Cut(folder, "-")
	return strings.ToLower(strings.ReplaceAll(name, ".", "_")), version
}
