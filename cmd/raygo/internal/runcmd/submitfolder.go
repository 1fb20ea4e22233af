package runcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
)

// Up to these bounds a folder is the argument of the program's task, so the job's log has it at once. A larger one is
// an archive, which the submission must wait for other peers to fetch.
const (
	maxInlineBytes = 64 << 20
	maxInlineFiles = 10_000
)

// archiveName is the name of that archive in the submission's temporary directory.
const archiveName = ".archive"

// commandFolder returns the folder of a shell command. It has the files that Python would have sent.
func (sub *submission) commandFolder(ctx context.Context, temp string) (*ipc.Folder, error) {
	var listing *bundle.Listing
	var err error
	if sub.workingDir == "" {
		listing, err = bundle.ListUnnamed(ctx, ".")
	} else {
		listing, err = bundle.List(sub.workingDir)
	}
	if err != nil {
		return nil, fmt.Errorf("read the command's folder: %w; name another with --working-dir", err)
	}
	folder := &ipc.Folder{Command: sub.args}
	return folder, sub.fillFolder(folder, listing, temp)
}

// programFolder returns the folder of a Go program. That is the current directory if the program's source is in it.
// One that is too large is left out with a note, since the peers may share the file system.
func (sub *submission) programFolder(ctx context.Context, temp string) (*ipc.Folder, error) {
	folder := &ipc.Folder{}
	_, missing := os.Stat(sub.args[0])
	if missing != nil || !filepath.IsLocal(sub.args[0]) {
		sub.leaveOutside("", "the current directory travels only with a package that is in it")
		return folder, nil
	}
	listing, err := bundle.ListUnnamed(ctx, ".", bundle.GoSources)
	switch {
	case errors.Is(err, bundle.ErrTooLarge):
		why := fmt.Sprintf("the current directory is not sent with the program, since %v; "+
			"name large files in .gitignore to leave them out", err)
		fmt.Fprintln(sub.notes, "raygo:", why)
		sub.leaveOutside("", why)
		return folder, nil
	case err != nil:
		return nil, fmt.Errorf("read the current directory, which is sent with the program: %w", err)
	}
	err = sub.fillFolder(folder, listing, temp)
	sub.leaveOutside(".", "only the current directory travels with a Go program")
	return folder, err
}

// fillFolder puts the listed files into a folder, and records those that stay behind.
func (sub *submission) fillFolder(folder *ipc.Folder, listing *bundle.Listing, temp string) error {
	for _, left := range listing.Left {
		for _, path := range left.Paths {
			sub.leave(path, left.Rule)
			// Libraries that load such a file say nothing if it is missing.
			if strings.HasPrefix(left.Rule, bundle.MayHaveSecrets) {
				fmt.Fprintf(sub.notes, "raygo: %s is not uploaded; to send it, add the line !%[1]s to .rayignore\n",
					path)
			}
		}
	}
	for _, f := range listing.Files {
		if filepath.Base(f.Name) == ".env" {
			fmt.Fprintf(sub.notes, "raygo: %s is uploaded with the job; if it has secrets, name it in .rayignore\n",
				f.Name)
		}
	}
	if listing.Bytes > maxInlineBytes || len(listing.Files) > maxInlineFiles {
		folder.Archive = filepath.Join(temp, archiveName)
		file, err := os.OpenFile(folder.Archive, os.O_WRONLY|os.O_CREATE, 0o600)
		if err != nil {
			return err
		}
		return errors.Join(listing.Pack(file), file.Close())
	}
	folder.Dirs = listing.Dirs
	for _, f := range listing.Files {
		content, err := os.ReadFile(filepath.Join(listing.Dir, f.Name))
		if err != nil {
			return err
		}
		folder.Files = append(folder.Files, ipc.File{Name: f.Name, Executable: f.Executable, Content: content})
	}
	return nil
}

// folderVariable writes a folder into dir, and returns the variable that names it to the program.
func folderVariable(dir string, folder *ipc.Folder) (string, error) {
	file := filepath.Join(dir, ".folder")
	return ipc.FolderVariable + "=" + file, os.WriteFile(file, ipc.Marshal(folder), 0o600)
}
