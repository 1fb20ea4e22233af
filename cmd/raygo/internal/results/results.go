// Package results downloads the files and the output of a submitted program from the peers that
// keep them.
package results

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/sdk/ipc"
)

// Kept gives access to the files and the output that the cluster keeps of one job. A peer that
// keeps them serves them as one run of bytes: the output first, then each file in the order of the
// manifest.
type Kept struct {
	*ipc.Manifest
	client *ask.Client
	// holders are the peers that keep the data. The first is the one to read from, and it is
	// dropped when a read fails.
	holders []string
	// offsets has the position of each file in the data, by the file's name.
	offsets map[string]int64
	// reader reads from the first holder. It keeps bytes that it has read ahead for the next file.
	reader ipc.FilesReader
}

// Find asks the cluster what it keeps of the job with that ID. It returns nil and no error if no
// peer that answers keeps anything.
func Find(ctx context.Context, c *ask.Client, job string) (*Kept, error) {
	found, err := ask.One[ipc.JobFiles](ctx, c, ipc.Query{Op: ipc.QueryFiles, ID: job})
	if err != nil || found.Manifest == nil {
		return nil, err
	}
	k := &Kept{Manifest: found.Manifest, client: c, holders: found.Holders, offsets: map[string]int64{}}
	offset := k.Output.Size
	for _, f := range k.Files {
		k.offsets[f.Name] = offset
		offset += f.Size
	}
	return k, nil
}

// Select returns the files that match any of paths, or all files if there is no path. A path is a
// file, a directory or a pattern, and it is an error if one matches nothing.
func (k *Kept) Select(paths []string) ([]ipc.JobFile, error) {
	for _, path := range paths {
		if !slices.ContainsFunc(k.Files, func(f ipc.JobFile) bool { return matches(path, f.Name) }) {
			return nil, fmt.Errorf("job %s has left no file %s; 'raygo fetch --list %[1]s' names its files",
				k.Job.JobID, path)
		}
	}
	chosen := []ipc.JobFile{}
	for _, f := range k.Files {
		if len(paths) == 0 || slices.ContainsFunc(paths, func(path string) bool { return matches(path, f.Name) }) {
			chosen = append(chosen, f)
		}
	}
	return chosen, nil
}

// matches reports whether a path or pattern names a file, or a directory above it.
func matches(pattern, name string) bool {
	pattern = filepath.Clean(pattern)
	for ; name != filepath.Dir(name); name = filepath.Dir(name) {
		fits, _ := filepath.Match(pattern, name) // a name need not be a valid pattern
		if fits || pattern == name {
			return true
		}
	}
	return pattern == "."
}

// Save downloads files into dir, and skips those that are there with the same content. If one is
// there with other content and overwrite is not set, Save writes no file and fails with
// fs.ErrExist.
func (k *Kept) Save(ctx context.Context, files []ipc.JobFile, dir string, overwrite bool) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir) // the names come from another machine
	if err != nil {
		return err
	}
	defer root.Close()
	var wanted []ipc.JobFile
	for _, f := range files {
		have, err := hashOf(root, f.Name)
		switch {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("fetch %s: %w", f.Name, err)
		case have == f.SHA256:
		case err == nil && !overwrite:
			return fmt.Errorf("fetch %s: %w with other content", filepath.Join(dir, f.Name), fs.ErrExist)
		default:
			wanted = append(wanted, f)
		}
	}
	for _, f := range wanted {
		if err := k.save(ctx, root, &f); err != nil {
			return fmt.Errorf("fetch %s: %w", f.Name, err)
		}
	}
	return nil
}

// hashOf returns the SHA-256 of a file in hexadecimal.
func hashOf(root *os.Root, name string) (string, error) {
	f, err := root.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, f)
	return hex.EncodeToString(hash.Sum(nil)), err
}

// save downloads one file under a temporary name, and renames it once it is complete.
func (k *Kept) save(ctx context.Context, root *os.Root, f *ipc.JobFile) error {
	if err := root.MkdirAll(filepath.Dir(f.Name), 0o777); err != nil {
		return err
	}
	draft, mode := filepath.Join(filepath.Dir(f.Name), ".raygo-"+rand.Text()), fs.FileMode(0o666)
	if f.Executable {
		mode = 0o777
	}
	to, err := root.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	err = k.copy(ctx, f, func() io.Writer { return io.NewOffsetWriter(to, 0) })
	if err = errors.Join(err, to.Close(), root.Chtimes(draft, f.Modified, f.Modified)); err != nil {
		return errors.Join(err, root.Remove(draft))
	}
	return root.Rename(draft, f.Name)
}

// ReadOutput returns the end of what the program printed.
func (k *Kept) ReadOutput(ctx context.Context) (string, error) {
	var text strings.Builder
	err := k.copy(ctx, &k.Output, func() io.Writer {
		text.Reset()
		return &text
	})
	return text.String(), err
}

// copy downloads f, trying one holder after the other. Each try calls begin, which must return a
// writer that starts again at the beginning.
func (k *Kept) copy(ctx context.Context, f *ipc.JobFile, begin func() io.Writer) error {
	err := errors.New("no peer has it")
	for ; len(k.holders) > 0; k.holders, k.reader = k.holders[1:], (ipc.FilesReader{}) {
		k.reader.Part = func(offset int64) ([]byte, error) {
			part := &ipc.FilesPart{Holder: k.holders[0], Offset: offset}
			a, err := ask.One[ipc.JobFiles](ctx, k.client, ipc.Query{Op: ipc.QueryFiles, ID: k.Job.JobID, Part: part})
			return a.Data, err
		}
		k.reader.MoveTo(k.offsets[f.Name])
		err = k.reader.Copy(begin(), f)
		_, isLocal := errors.AsType[*fs.PathError](err) // No other holder can mend this machine's disk.
		if err == nil || isLocal {
			return err
		}
	}
	return err
}
