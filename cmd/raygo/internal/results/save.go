package results

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/jobdir"
)

// Choice is a file to fetch. Its To is its name on this machine.
type Choice struct {
	jobdir.Item
	From *jobdir.Reachable
	// Rival is the name of a later file that has taken this one's, or "".
	Rival string

	doubtful bool // see jobdir.File
}

// MayBeSpoilt reports whether the file comes from a folder that a power cut has hit, and no later version replaces it.
func (c *Choice) MayBeSpoilt() bool { return c.doubtful && c.Rival == "" }

// Select returns the files that match any of paths, or all files if there is no path, and the paths that match
// nothing. A path is a file, a directory or a pattern. Of several files with one name the latest keeps it, and the
// others get their peer's ID appended.
func Select(v *jobdir.View, paths []string) (chosen []*Choice, unmatched []string) {
	unmatched = slices.Clone(paths)
	used := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(v.Files)) {
		for i, f := range v.Files[name] {
			c := &Choice{Item: jobdir.Item{FileEntry: f.FileEntry, To: name}, From: f.In, doubtful: f.Doubtful}
			for i > 0 && (v.Files[c.To] != nil || used[c.To]) {
				c.Rival = name
				c.To += ".from-" + shortName(f.In.Written.Peer)
			}
			used[c.To] = i > 0
			fits := func(path string) bool { return matches(path, name) || matches(path, c.To) }
			if len(paths) == 0 || slices.ContainsFunc(paths, fits) {
				chosen = append(chosen, c)
				unmatched = slices.DeleteFunc(unmatched, fits)
			}
		}
	}
	return chosen, unmatched
}

// shortName is the end of a peer's ID, as logs show it, fit to be part of a file's name.
func shortName(peer string) string { return strings.ReplaceAll(peer[max(0, len(peer)-8):], "/", "") }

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

// ErrLinkLeaves is the Err of a symbolic link that is not made.
var ErrLinkLeaves = errors.New("it is a link that leads out of the job's folder")

// ErrMayBeEmptied is the Err of an empty file that does not replace the user's.
var ErrMayBeEmptied = errors.New("a power cut may have emptied it, so the file of that name here is kept")

// Save downloads files into dir, sets the Err of each, and skips those that are there with the same content. If one
// is there with other content and overwrite is not set, Save writes no file and fails with fs.ErrExist.
//
// It follows the links that the user has in dir, as the program would have on this machine. The job's own links are
// made last, and only if they stay within dir, so they cannot lead a later file elsewhere.
func (k *Kept) Save(ctx context.Context, files []*Choice, dir string, overwrite bool, p *Progress) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	wanted := map[*jobdir.Reachable][]*jobdir.Item{}
	var links []*Choice
	total := int64(0)
	for _, c := range files {
		same, err := c.isAt(ctx, filepath.Join(dir, c.To))
		switch {
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			c.Err = err
		case same:
		case err == nil && !overwrite:
			return fmt.Errorf("fetch %s: %w with other content", filepath.Join(dir, c.To), fs.ErrExist)
		case err == nil && c.Size == 0 && c.Link == "" && c.doubtful:
			c.Err = ErrMayBeEmptied
		case c.Link != "":
			links = append(links, c)
		default:
			wanted[c.From] = append(wanted[c.From], &c.Item)
			total += c.Size
		}
	}
	p.Begin(total)
	defer p.End()
	for from, items := range wanted {
		k.download(ctx, from, items, dir, p)
	}
	for _, c := range links {
		if c.Err = c.checkLink(dir); c.Err == nil {
			k.download(ctx, c.From, []*jobdir.Item{&c.Item}, dir, p)
		}
	}
	return ctx.Err()
}

// download copies files of one folder. What fails there is tried at the other holders of the same state.
func (k *Kept) download(ctx context.Context, from *jobdir.Reachable, items []*jobdir.Item, dir string, p *Progress) {
	copier := jobdir.Copier{
		From:     from.Source,
		Progress: func(bytes int) { p.add(int64(bytes), time.Now()) },
		OpenDir: func(below string) (*os.Root, error) {
			if err := os.MkdirAll(filepath.Join(dir, below), 0o777); err != nil {
				return nil, err
			}
			return os.OpenRoot(filepath.Join(dir, below))
		},
	}
	copier.Copy(ctx, items)
	isSettled := func(item *jobdir.Item) bool {
		_, isLocal := errors.AsType[*fs.PathError](item.Err) // No other holder can mend this machine's disk.
		return item.Err == nil || isLocal
	}
	for i := range k.Folders {
		if f := &k.Folders[i]; f.ID == from.ID && f.Held != from.Held && f.AsOf == from.AsOf && f.Lacks == 0 {
			items = slices.DeleteFunc(items, isSettled)
			copier.From = k.sources[f.Held]
			copier.Copy(ctx, items)
		}
	}
}

// checkLink refuses a link whose target is neither in dir nor below the link's own directory.
func (c *Choice) checkLink(dir string) error {
	c.Link = filepath.Clean(c.Link)
	if filepath.IsLocal(c.Link) {
		return nil
	}
	parent := filepath.Join(dir, filepath.Dir(c.To))
	if err := os.MkdirAll(parent, 0o777); err != nil {
		return err
	}
	top, errTop := filepath.EvalSymlinks(dir)
	parent, err := filepath.EvalSymlinks(parent)
	if err = errors.Join(errTop, err); err != nil {
		return err
	}
	inside, err := filepath.Rel(top, filepath.Join(parent, c.Link))
	if err != nil || filepath.IsAbs(c.Link) || !filepath.IsLocal(inside) {
		return fmt.Errorf("%w, to %q", ErrLinkLeaves, c.Link)
	}
	return nil
}

// isAt reports whether a path has the same content as the file, and then notes its hash.
func (c *Choice) isAt(ctx context.Context, path string) (bool, error) {
	if c.Unreadable != "" {
		return false, errors.New(c.Unreadable)
	}
	if _, err := os.Lstat(path); err != nil {
		return false, err
	}
	if c.Link != "" {
		target, _ := os.Readlink(path) // anything else differs
		return target == filepath.Clean(c.Link), nil
	}
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() != c.Size {
		return false, err
	}
	have, err := hashOf(path)
	if err != nil {
		return false, err
	}
	want, err := c.From.Source.Hash(ctx, c.FileEntry)
	if have == want {
		c.SHA256 = want
	}
	return have == want, err
}

// hashOf returns the SHA-256 of a file in hexadecimal.
func hashOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, f)
	return hex.EncodeToString(hash.Sum(nil)), err
}
