package runcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds of the files that travel with a Go program.
const (
	maxFolderBytes = 64 << 20
	maxFolderFiles = 10_000
)

var errFolderTooLarge = fmt.Errorf("it has over %d MiB or %d files", maxFolderBytes>>20, maxFolderFiles)

// packFolder writes to path the files that are sent with a Go program. They are those of the
// current directory if the program's source is in it, and otherwise none. A directory that is too
// large is left out with a note, since the peers may share the file system.
func (sub *submission) packFolder(ctx context.Context, path string) error {
	folder := &ipc.Folder{}
	_, missing := os.Stat(sub.args[0])
	if missing != nil || !filepath.IsLocal(sub.args[0]) {
		sub.leaveOutside("", "the current directory travels only with a package that is in it")
		return os.WriteFile(path, ipc.Marshal(folder), 0o600)
	}
	var err error
	folder.Files, err = readFolder(ctx, ".", false)
	switch {
	case errors.Is(err, errFolderTooLarge):
		why := fmt.Sprintf("the current directory is not sent with the program, since %v; "+
			"name large files in .gitignore to leave them out", err)
		fmt.Fprintln(sub.notes, "raygo:", why)
		sub.leaveOutside("", why)
	case err != nil:
		return fmt.Errorf("read the current directory, which is sent with the program: %w", err)
	default:
		folder.Dirs = sub.leaveIgnored(ctx, ".")
		sub.leaveOutside(".", "only the current directory travels with a Go program")
	}
	return os.WriteFile(path, ipc.Marshal(folder), 0o600)
}

// readFolder reads the regular files that folderNames lists for dir. It leaves .go files out unless
// sources is set.
func readFolder(ctx context.Context, dir string, sources bool) (files []ipc.File, err error) {
	names, err := folderNames(ctx, dir)
	if err != nil {
		return nil, err
	}
	size := int64(0)
	for _, name := range names {
		info, err := os.Stat(filepath.Join(dir, name))
		switch {
		case errors.Is(err, fs.ErrNotExist): // Git lists deleted files too
			continue
		case err != nil:
			return nil, err
		case !info.Mode().IsRegular() || strings.HasSuffix(name, ".go") && !sources:
			continue
		}
		size += info.Size()
		if size > maxFolderBytes || len(files) == maxFolderFiles {
			return nil, errFolderTooLarge
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, ipc.File{Name: name, Executable: info.Mode()&0o100 != 0, Content: content})
	}
	return files, nil
}

// folderNames returns the relative paths of the files below dir that Git does not ignore. Outside a
// repository it returns those that are not hidden.
func folderNames(ctx context.Context, dir string) (names []string, err error) {
	git := exec.CommandContext(ctx, "git", "-C", dir, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	out, err := git.Output()
	if err == nil {
		return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 }), nil
	}
	err = filepath.WalkDir(dir+"/", func(path string, entry fs.DirEntry, err error) error {
		name, _ := filepath.Rel(dir, path) // it is below dir
		hidden := name != "." && strings.HasPrefix(filepath.Base(name), ".")
		switch {
		case err != nil:
			return err
		case hidden && entry.IsDir():
			return filepath.SkipDir
		case len(names) > maxFolderFiles:
			return errFolderTooLarge
		case !hidden && !entry.IsDir():
			names = append(names, name)
		}
		return nil
	})
	return names, err
}
