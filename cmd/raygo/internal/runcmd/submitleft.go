package runcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/sdk/ipc"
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

// leaveIgnored records what folderNames leaves out of dir, and returns the directories that it does not.
func (sub *submission) leaveIgnored(ctx context.Context, dir string) (dirs []string) {
	rules, inGit := ignoredByGit(ctx, dir)
	_ = filepath.WalkDir(dir+"/", func(path string, entry fs.DirEntry, err error) error {
		name, _ := filepath.Rel(dir, path) // it is below dir
		if err != nil || name == "." {
			return nil // readFolder reports what cannot be read
		}
		rule := rules[name]
		target, _ := os.Stat(path)
		switch {
		case entry.Name() == ".git", !inGit && strings.HasPrefix(entry.Name(), "."):
			rule = "it is hidden: outside a Git repository, names that begin with a dot stay"
		case rule == "" && target != nil && target.IsDir():
			dirs = append(dirs, name)
			if !entry.IsDir() {
				rule = "it is a link to a directory, which arrives empty: use an absolute path on shared storage"
			}
		}
		if rule != "" {
			sub.leave(name, rule)
		}
		if entry.IsDir() && (rule != "" || len(dirs) > maxFolderFiles) {
			return filepath.SkipDir
		}
		return nil
	})
	return dirs
}

// ignoredByGit returns the rule for each path below dir that Git ignores.
func ignoredByGit(ctx context.Context, dir string) (rules map[string]string, inGit bool) {
	ignored, err := exec.CommandContext(ctx, "git", "-C", dir,
		"ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory").Output()
	if err != nil {
		return nil, false
	}
	check := exec.CommandContext(ctx, "git", "-C", dir, "check-ignore", "-z", "--verbose", "--stdin")
	// With its final slash, a directory would also match a pattern for its files.
	check.Stdin = bytes.NewReader(bytes.ReplaceAll(ignored, []byte("/\x00"), []byte{0}))
	out, _ := check.Output() // it fails if there is none
	rules = map[string]string{}
	for fields := range slices.Chunk(strings.Split(string(out), "\x00"), 4) { // file, line, pattern, path
		if len(fields) == 4 {
			rules[fields[3]] = fmt.Sprintf("%s has the pattern %q: change that, or use 'git add -f'",
				fields[0], fields[2])
		}
	}
	return rules, true
}
