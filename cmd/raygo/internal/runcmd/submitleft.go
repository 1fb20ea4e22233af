package runcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
)

// maxLeft is how many paths are recorded for one rule.
const maxLeft = 50

// leave records that a rule keeps a path from travelling, if the job's settings have room for that.
func (sub *submission) leave(path, rule string) {
	s := &sub.script
	i := slices.IndexFunc(s.LeftBehind, func(l ipc.LeftBehind) bool { return l.Rule == rule })
	const framing = 32
	switch {
	case i >= 0 && len(s.LeftBehind[i].Paths) == maxLeft:
	case len(ipc.Marshal(s))+len(path)+len(rule)+framing > ipc.MaxScript:
	case i < 0:
		s.LeftBehind = append(s.LeftBehind, ipc.LeftBehind{Rule: rule, Paths: []string{path}})
	default:
		s.LeftBehind[i].Paths = append(s.LeftBehind[i].Paths, path)
	}
}

// leaveOutside records what the program could name here by a relative path, and would not find in the folder that
// travels. If none does, folder is empty.
func (sub *submission) leaveOutside(folder, rule string) {
	var names []string
	for _, arg := range sub.args[1:] {
		names = append(names, arg[strings.IndexByte(arg, '=')+1:])
	}
	entries, _ := os.ReadDir(".") // this only adds to a message
	for _, e := range entries {
		names = append(names, e.Name())
	}
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	for _, name := range names {
		travels := folder != "" && filepath.IsLocal(name) && exists(filepath.Join(folder, name))
		if exists(name) && !filepath.IsAbs(name) && !travels {
			sub.leave(filepath.Clean(name), rule)
		}
	}
}

// leaveOutsideWorkingDir is leaveOutside for a script or a command.
func (sub *submission) leaveOutsideWorkingDir() {
	var env struct {
		WorkingDir string `json:"working_dir"`
	}
	text, _ := sub.wholeRuntimeEnv() // it was checked
	_ = json.Unmarshal([]byte(text), &env)
	folder := cmp.Or(env.WorkingDir, ".")
	if env.WorkingDir == "" && sub.kind != anyCommand {
		folder = filepath.Dir(sub.args[0])
	}
	sub.leaveOutside(folder, fmt.Sprintf("the program runs in a copy of the folder %q alone: "+
		"name one that has both with --working-dir, as in 'raygo submit --working-dir .'", folder))
}
