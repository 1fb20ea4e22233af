package jobfiles

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// MaxOutput is how much of the end of a program's output is kept with its files.
const MaxOutput = 1 << 20

const (
	maxWalked  = 1_000_000 // entries of a folder that are looked at
	maxNames   = 2 << 20   // bytes of all names, so that a manifest fits a frame
	maxOmitted = 20        // files that are named as left out
)

// Folder is the working directory of a program. The program is not trusted, so the peer reads nothing
// outside the directory of its job.
type Folder struct {
	jobDir string
	path   string
	// began is when the program started, by the file system's clock. Only files that changed since are kept.
	began time.Time
}

// FindFolder reads the ipc.ScriptMarker in the directory of a job. It returns nil if there is none.
func FindFolder(jobDir string) *Folder {
	jobDir, err := filepath.EvalSymlinks(jobDir)
	if err != nil {
		return nil
	}
	root, err := os.OpenRoot(jobDir)
	if err != nil {
		return nil
	}
	defer root.Close()
	marker, info, err := openRegular(root, ipc.ScriptMarker)
	if err != nil {
		return nil
	}
	defer marker.Close()
	path, err := io.ReadAll(io.LimitReader(marker, syscall.PathMax))
	if err != nil {
		return nil
	}
	return &Folder{jobDir: jobDir, path: string(path), began: changed(info)}
}

// changed is when a file last changed. Unlike the time of modification, tar and cp -p cannot set it.
func changed(info fs.FileInfo) time.Time { return time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix()) }

var errIrregular = errors.New("it is no regular file")

func openRegular(root *os.Root, name string) (*os.File, fs.FileInfo, error) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would block
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, nil, errors.Join(cmp.Or(err, errIrregular), f.Close())
	}
	return f, info, nil
}

// Collect completes m with the output and with what was written into folder, and keeps it.
func (s *Store) Collect(id raygo.JobID, m *ipc.Manifest, folder *Folder, output []byte) error {
	return s.save(id, m, func(data *os.File) (err error) {
		m.Output.Size = int64(len(output))
		if m.Output.SHA256, err = copyHashed(data, bytes.NewReader(output), m.Output.Size); err != nil {
			return err
		}
		if folder == nil {
			m.Omitted = []string{"the program's folder, since the program did not start"}
			return nil
		}
		c := collection{manifest: m, data: data, began: folder.began}
		return c.gather(folder)
	})
}

// collection is the state of gathering a program's files into a manifest and its data file.
type collection struct {
	manifest *ipc.Manifest
	data     *os.File
	// began is Folder.began.
	began time.Time
	root  *os.Root
	// found has the changed files that walk has found, for pack.
	found []ipc.JobFile
	// walked counts the directory entries that were read, and omitted the files that were left out.
	walked  int
	omitted int
}

// gather copies the changed files of a folder. A folder outside the job's directory is only named in the manifest.
func (c *collection) gather(folder *Folder) error {
	inside, err := filepath.Rel(folder.jobDir, folder.path)
	if err != nil || !filepath.IsLocal(inside) {
		c.manifest.InPlace = folder.path
		return nil
	}
	job, err := os.OpenRoot(folder.jobDir)
	if err != nil {
		return err
	}
	defer job.Close()
	if c.root, err = job.OpenRoot(inside); err != nil {
		c.omit(".", err)
		return nil
	}
	defer c.root.Close()
	c.walk(".")
	if c.walked >= maxWalked {
		c.omit(".", fmt.Errorf("only its first %d entries were looked at", maxWalked))
	}
	err = c.pack()
	if c.omitted > maxOmitted {
		c.manifest.Omitted = append(c.manifest.Omitted, fmt.Sprintf("%d more files", c.omitted-maxOmitted))
	}
	return err
}

// walk finds the files that have changed below dir. Package fs would refuse names that are not UTF-8.
func (c *collection) walk(dir string) {
	f, err := c.root.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		c.omit(dir, err)
		return
	}
	names, err := f.Readdirnames(maxWalked - c.walked)
	_ = f.Close()
	if err != nil && !errors.Is(err, io.EOF) {
		c.omit(dir, err)
	}
	c.walked += len(names)
	for _, base := range names {
		name := filepath.Join(dir, base)
		info, err := c.root.Lstat(name)
		switch {
		case err != nil:
			c.omit(name, err)
		case info.IsDir() && base != "__pycache__" && c.walked < maxWalked:
			c.walk(name)
		case !info.IsDir() && !changed(info).Before(c.began):
			c.found = append(c.found, ipc.JobFile{Name: name, Size: info.Size()})
		}
	}
}

var errBeyondLimit = fmt.Errorf("a job keeps at most %d GiB in %d files", ipc.MaxJobFileBytes>>30, ipc.MaxJobFiles)

// pack copies the smallest files first, so that one huge file does not displace all others.
func (c *collection) pack() error {
	slices.SortFunc(c.found, func(a, b ipc.JobFile) int {
		return cmp.Or(cmp.Compare(a.Size, b.Size), cmp.Compare(a.Name, b.Name))
	})
	m, size, names := c.manifest, int64(0), 0
	for _, file := range c.found {
		if len(m.Files) == ipc.MaxJobFiles || names+len(file.Name) > maxNames {
			c.omit(file.Name, errBeyondLimit)
			continue
		}
		to := io.NewOffsetWriter(c.data, m.Output.Size+size) // over what a failed copy has left
		if err := c.copy(to, &file, ipc.MaxJobFileBytes-size); err != nil {
			c.omit(file.Name, err)
			continue
		}
		m.Files, size, names = append(m.Files, file), size+file.Size, names+len(file.Name)
	}
	return c.data.Truncate(m.Output.Size + size)
}

// copy copies one file of at most room bytes, and fills in its description.
func (c *collection) copy(to io.Writer, file *ipc.JobFile, room int64) error {
	f, info, err := openRegular(c.root, file.Name)
	if err != nil {
		return err
	}
	defer f.Close()
	if info.Size() > room {
		return errBeyondLimit
	}
	file.Size, file.Executable, file.Modified = info.Size(), info.Mode()&0o100 != 0, info.ModTime()
	file.SHA256, err = copyHashed(to, f, file.Size)
	return err
}

// omit records that a file is left out. Only the first maxOmitted are named.
func (c *collection) omit(name string, why error) {
	c.omitted++
	if c.omitted <= maxOmitted {
		c.manifest.Omitted = append(c.manifest.Omitted, fmt.Sprintf("%.500q: %.500s", name, why.Error()))
	}
}
