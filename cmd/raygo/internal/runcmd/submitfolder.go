package runcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/sdk/ipc"
)

// Up to these bounds a folder goes with the program's task, which peers and programs of 0.4.0 understand too. A larger
// one must be the job's working directory.
const (
	maxInlineBytes = 64 << 20
	maxInlineFiles = 10_000
)

var errNotInline = fmt.Errorf("it has over %d MiB or %d files", maxInlineBytes>>20, maxInlineFiles)

// commandFolder returns the folder of a shell command.
func (sub *submission) commandFolder() (*ipc.Folder, error) {
	dir := cmp.Or(sub.workingDir, ".")
	folder, err := sub.readFolder(dir)
	if errors.Is(err, errNotInline) {
		folder = &ipc.Folder{WorkingDir: dir}
	} else if err != nil {
		return nil, fmt.Errorf("read the command's folder: %w; name another with --working-dir", err)
	}
	folder.Command = sub.args
	return folder, nil
}

// programFolder returns the folder of a Go program. That is the current directory if the program's source is in it.
// One that is large is left out with a note, since the peers may share the file system.
func (sub *submission) programFolder() (*ipc.Folder, error) {
	_, missing := os.Stat(sub.args[0])
	if missing != nil || !filepath.IsLocal(sub.args[0]) {
		sub.leaveOutside("", "the current directory travels only with a package that is in it")
		return &ipc.Folder{}, nil
	}
	folder, err := sub.readFolder(".", bundle.GoSources)
	switch {
	case errors.Is(err, errNotInline), errors.Is(err, bundle.ErrTooLarge):
		why := fmt.Sprintf("the current directory is not sent with the program, since %v, "+
			"unless the program names it with raygo.WorkingDir; name large files in .gitignore to leave them out", err)
		fmt.Fprintln(sub.notes, "raygo:", why)
		sub.leaveOutside("", why)
		return &ipc.Folder{}, nil
	case err != nil:
		return nil, fmt.Errorf("read the current directory, which is sent with the program: %w", err)
	}
	sub.leaveOutside(".", "only the current directory travels with a Go program")
	return folder, nil
}

// readFolder reads the files of a small directory, and records those that stay behind.
func (sub *submission) readFolder(dir string, excludes ...string) (*ipc.Folder, error) {
	listing, err := bundle.List(dir, excludes...)
	if err != nil {
		return nil, err
	}
	if listing.Bytes > maxInlineBytes || len(listing.Files) > maxInlineFiles {
		return nil, errNotInline
	}
	folder := &ipc.Folder{Dirs: listing.Dirs}
	for _, f := range listing.Files {
		content, err := os.ReadFile(filepath.Join(dir, f.Name))
		if err != nil {
			return nil, err
		}
		folder.Files = append(folder.Files, ipc.File{Name: f.Name, Executable: f.Executable, Content: content})
		if filepath.Base(f.Name) == ".env" {
			fmt.Fprintf(sub.notes, "raygo: %s is uploaded with the job; if it has secrets, name it in .rayignore\n",
				f.Name)
		}
	}
	for _, left := range listing.Left {
		for _, path := range left.Paths {
			sub.leave(path, left.Rule)
		}
	}
	return folder, nil
}

// folderVariable writes a folder into dir, and returns the variable that names it to the program.
func folderVariable(dir string, folder *ipc.Folder) (string, error) {
	file := filepath.Join(dir, ".folder")
	return ipc.FolderVariable + "=" + file, os.WriteFile(file, ipc.Marshal(folder), 0o600)
}
