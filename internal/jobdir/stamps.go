package jobdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
	"time"
)

// A stamp identifies one version of a file: its size, its time of modification in Unix nanoseconds and its name,
// with spaces between. In a list each stamp ends with a zero byte.
type stamp string

func stampOf(name string, size, modified int64) stamp {
	return stamp(fmt.Sprintf("%d %d %s", size, modified, name))
}

// maxStamps bounds the bytes that are read of a list. A file whose stamp is beyond it counts as written.
const maxStamps = 256 << 20

// stamps is a set.
type stamps map[stamp]bool

func (s stamps) addList(list []byte) {
	for one := range strings.SplitSeq(string(list), "\x00") {
		s[stamp(one)] = true
	}
}

// withoutSizes returns the stamps that the same files would have if they were empty.
func (s stamps) withoutSizes() stamps {
	empty := stamps{}
	for one := range s {
		_, rest, _ := strings.Cut(string(one), " ")
		empty[stamp("0 "+rest)] = true
	}
	return empty
}

// readGiven returns the stamps of the files that raygo has put into a job's directory.
func readGiven(root *os.Root) stamps {
	given := stamps{}
	for _, name := range []string{givenByPeer, givenByWorker} {
		list, _, _ := readSmall(root, name, maxStamps) // without a list, its files are kept
		given.addList(list)
	}
	return given
}

func appendStamps(root *os.Root, list string, all []stamp) error {
	if len(all) == 0 {
		return nil
	}
	f, err := root.OpenFile(list, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o600)
	if err != nil {
		return err
	}
	var text []byte
	for _, one := range all {
		text = append(append(text, one...), 0)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}

// coarsestClock is more than the step of any file system's times.
const coarsestClock = 3 * time.Second

// backdate gives a new file a time that no later write can give it, and returns its stamp under another path.
func backdate(root *os.Root, file, as string) (stamp, error) {
	earlier := time.Now().Add(-coarsestClock)
	if err := root.Chtimes(file, earlier, earlier); err != nil {
		return "", err
	}
	info, err := root.Lstat(file)
	if err != nil {
		return "", err
	}
	return stampOf(as, info.Size(), info.ModTime().UnixNano()), nil
}

// NoteUnpacked is for the peer. It records that the files in draft, which is about to be renamed to dir, came with
// the program. They go with the job unless it changes them. root is the job's directory.
func NoteUnpacked(root *os.Root, draft, dir string) error {
	d, err := openDir(root, draft)
	if err != nil {
		return err
	}
	defer d.Close()
	var all []stamp
	for _, name := range d.names {
		file, as := path.Join(draft, name), path.Join(dir, name)
		info, err := d.Lstat(name)
		switch {
		case err != nil, classOf(as) == scratch:
		case info.IsDir():
			err = NoteUnpacked(root, file, as)
		default:
			var one stamp
			one, err = backdate(root, file, as)
			all = append(all, one)
		}
		if err != nil {
			return err
		}
	}
	return appendStamps(root, givenByPeer, all)
}

// Give is for a worker. It puts a file that came with the program into Work of the job's directory dir, unless an
// earlier run has left one of that name.
func Give(dir, name string, content io.Reader, mode fs.FileMode) error {
	file := path.Join(dir, Work, name)
	if _, err := os.Lstat(file); err == nil {
		return nil
	}
	tmp, err := os.OpenRoot(path.Join(dir, Tmp)) // a worker may have no right to list dir itself
	if err != nil {
		return err
	}
	defer tmp.Close()
	draft := newDraftName()
	target, err := tmp.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, content)
	if err := errors.Join(err, target.Close(), os.MkdirAll(path.Dir(file), 0o700)); err != nil {
		return err
	}
	given, err := backdate(tmp, draft, path.Join(Work, name))
	if err != nil {
		return err
	}
	if err := appendStamps(tmp, path.Base(givenByWorker), []stamp{given}); err != nil {
		return err
	}
	return os.Rename(path.Join(dir, Tmp, draft), file)
}

// NoteTaken records that a restarted program has got these files. If it changes or deletes one, that version is
// outdated in all folders of its job.
func NoteTaken(root *os.Root, files []File) error {
	var all []stamp
	for i := range files {
		all = append(all, files[i].stamp())
	}
	return appendStamps(root, taken, all)
}

// openRegular opens a file to read it. The job is not trusted, so it refuses anything else.
func openRegular(root *os.Root, name string) (*os.File, fs.FileInfo, error) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a named pipe would block
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("it is not a regular file")
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return f, info, nil
}

// readSmall reads up to limit bytes of a file.
func readSmall(root *os.Root, name string, limit int64) ([]byte, fs.FileInfo, error) {
	f, info, err := openRegular(root, name)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, limit))
	return content, info, err
}
