package raygo

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
)

// sendArchive adds the archive at path to the job, and returns the archive's CID.
func sendArchive(ctx context.Context, path string) (name string, err error) {
	for part := new(ipc.ArchivePart); !part.Last; {
		if part, err = ipc.ReadArchivePart(path, part.Offset+int64(len(part.Data))); err != nil {
			return "", err
		}
		if err := query(ctx, &ipc.Query{Op: ipc.QueryArchive, Archive: part}, &name); err != nil {
			return "", fmt.Errorf("%s: %w", needsArchives, err)
		}
	}
	return name, nil
}

const needsArchives = "a large folder needs room at its peer"

// folderFile is a file of a submitted program's folder, from its task's argument or from an archive.
type folderFile struct {
	name       string
	executable bool
	open       func() (io.ReadCloser, error)
}

// enterFolder changes to a copy of the program's folder. A Go program stays in the original, if this
// machine has the same files at the same path.
func enterFolder(ctx context.Context, folder *ipc.Folder) error {
	if isInWorkingDir() {
		return nil
	}
	jobDir := os.Getenv(ipc.JobDirVariable)
	var files []folderFile
	for _, f := range folder.Files {
		open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(f.Content)), nil }
		files = append(files, folderFile{f.Name, f.Executable, open})
	}
	if name := os.Getenv(ipc.ArchivesVariable); name != "" && folder.Archive != "" {
		archive, err := receiveArchive(ctx, name, filepath.Join(jobDir, jobdir.Tmp))
		if err != nil {
			return err
		}
		defer archive.Close()
		folder.Dirs, files = contentsOf(archive)
	}
	work := filepath.Join(jobDir, jobdir.Work) // workers start there if the machine lacks the original
	here, _ := os.Stat(".")
	standIn, _ := os.Stat(work)
	if len(folder.Command) == 0 && !os.SameFile(here, standIn) && !slices.ContainsFunc(files, folderFile.differsHere) {
		return nil
	}
	for _, dir := range folder.Dirs {
		if err := os.MkdirAll(filepath.Join(work, dir), 0o700); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := f.giveTo(jobDir); err != nil {
			return err
		}
	}
	if err := jobdir.SyncGivenByWorker(jobDir); err != nil {
		say("the list of the program's files may not survive a power cut: %v", err)
	}
	return os.Chdir(work)
}

// receiveArchive opens an archive of the job, through a temporary file in dir.
func receiveArchive(ctx context.Context, name, dir string) (*zip.ReadCloser, error) {
	file, err := os.CreateTemp(dir, "archive-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = errors.Join(file.Close(), os.Remove(file.Name())) }()
	for q := (ipc.Query{Op: ipc.QueryArchive, ID: name, Archive: &ipc.ArchivePart{}}); ; {
		var part ipc.ArchivePart
		if err := query(ctx, &q, &part); err != nil {
			return nil, fmt.Errorf("%s: %w", needsArchives, err)
		}
		if _, err := file.Write(part.Data); err != nil {
			return nil, err
		}
		if part.Last {
			return zip.OpenReader(file.Name())
		}
		q.Archive.Offset += int64(len(part.Data))
	}
}

func contentsOf(archive *zip.ReadCloser) (dirs []string, files []folderFile) {
	for _, f := range archive.File {
		name := strings.TrimPrefix(f.Name, bundle.Work+"/")
		if f.Mode().IsDir() {
			dirs = append(dirs, name)
		} else {
			files = append(files, folderFile{name, f.Mode()&0o100 != 0, f.Open})
		}
	}
	return dirs, files
}

func (f folderFile) giveTo(jobDir string) error {
	content, err := f.open()
	if err != nil {
		return err
	}
	defer content.Close()
	if f.executable {
		return jobdir.Give(jobDir, f.name, content, 0o700)
	}
	return jobdir.Give(jobDir, f.name, content, 0o600)
}

// differsHere reports whether the working directory lacks the file, or has other contents in it.
func (f folderFile) differsHere() bool {
	here := digestOf(os.Open(f.name))
	return here == "" || here != digestOf(f.open())
}

// digestOf returns "" for a file that cannot be opened or read.
func digestOf(file io.ReadCloser, err error) string {
	if err != nil {
		return ""
	}
	defer file.Close()
	digest := sha256.New()
	if _, err := io.Copy(digest, file); err != nil {
		return ""
	}
	return string(digest.Sum(nil))
}
