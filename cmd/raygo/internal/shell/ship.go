package shell

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	raygo "github.com/raygo/raygo/sdk"
)

// A directory that the command merely names is often the one for its results. It is sent with its
// content only within these bounds.
const (
	namedDirEntries = 200
	namedDirBytes   = 16 << 20
)

// Small files travel inside the call.
const (
	// inlineFile is the size in bytes of the largest such file.
	inlineFile = 16 << 10
	// inlineTotal is the sum of bytes from which a call takes no more of them.
	inlineTotal = 1 << 20
)

// shipper finds the local files of commands, and puts them into the object store.
type shipper struct {
	dir string // the user's working directory
	// as is Options.As, which says whether inputs are files or text.
	as string
	// base are the entries of Options.BaseFiles, which every command gets.
	base []Entry
	// baseFiles has the absolute paths of Options.BaseFiles.
	baseFiles []string
	// note prints a remark for the user.
	note func(string)
	// named has the content of each directory that a command names, as it was when first listed.
	named map[string]listing
	// stored has the latest version of each file that commands under way have in the object store, by path.
	stored map[string]*stored
}

// listing is the result of listTree.
type listing struct {
	entries []Entry
	err     error
}

// stored is one version of a file in the object store. All commands that need it share it.
type stored struct {
	path string
	// info identifies the version, so that a file that has changed is stored anew.
	info   fs.FileInfo
	chunks []raygo.Ref[[]byte]
	// users counts the shipments that have it. The last one to be released frees the chunks.
	users int
}

// shipment describes the files that are sent with one command, and where its changes may be
// applied.
type shipment struct {
	// files are the entries to send. They are moved into the Call when the command is submitted.
	files []File
	// size is the total of the regular files in bytes.
	size int64
	// stored are the files in the object store that it uses, until shipper.release.
	stored []*stored
	// sent has the version of each regular file that was sent, by its absolute path.
	sent map[string]fs.FileInfo
	// appends has the paths that the command appends to with >>. They are not sent, and what comes
	// back is appended to the user's file.
	appends map[string]bool
	// scope lists the directories in which the command may leave files.
	scope []string
}

func newShipper(dir string, o *Options) (*shipper, error) {
	s := &shipper{dir: dir, as: o.As, note: o.Note, named: map[string]listing{}, stored: map[string]*stored{}}
	for _, path := range o.BaseFiles {
		abs, err := s.absolute(path)
		if err != nil {
			return nil, err
		}
		entries, err := listTree(abs, false)
		if err != nil {
			return nil, fmt.Errorf("--basefile: %w", err)
		}
		s.base, s.baseFiles, s.named[abs] = append(s.base, entries...), append(s.baseFiles, abs), listing{}
	}
	return s, nil
}

// values decides which columns of an input are sent as files. A directory with an absolute path is
// taken for one that the peers have.
func (s *shipper) values(input []string) ([]value, error) {
	values := make([]value, len(input))
	var problem error
	for i, text := range input {
		values[i].text = text
		if s.as == AsText {
			continue
		}
		info, err := os.Stat(text)
		switch {
		case err == nil && info.Mode().IsRegular():
			values[i].shipped = true
		case err == nil && info.IsDir():
			values[i].shipped = s.as == AsFile || !filepath.IsAbs(text) && !s.isWorkDirOrAbove(text)
		case err != nil && s.as == AsAuto && text != strings.TrimSpace(text) && isRegular(strings.TrimSpace(text)):
			s.note(fmt.Sprintf("the input %q is text; without the spaces around it, it would name a file", text))
		case s.as == AsFile && err == nil:
			problem = fmt.Errorf("ship the input: %s is neither a regular file nor a directory", text)
		case s.as == AsFile:
			problem = fmt.Errorf("ship the input: %w", err)
		}
	}
	return values, problem
}

// isWorkDirOrAbove reports whether a relative path is the working directory or above it. Such a word is more often
// text, as in "jq .", than a wish to send all that is there.
func (s *shipper) isWorkDirOrAbove(path string) bool {
	return within(s.dir, filepath.Join(s.dir, path))
}

// within reports whether path is dir or lies below it.
func within(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// absolute returns the clean absolute form of path, which is where the command's copy has the file.
// It fails if cleaning would lead to another file, as with .. after a symbolic link.
func (s *shipper) absolute(path string) (string, error) {
	abs := filepath.Clean(path)
	if !filepath.IsAbs(path) {
		abs = filepath.Join(s.dir, path)
	}
	if typed, err := os.Stat(path); err == nil {
		if cleaned, err := os.Stat(abs); err != nil || !os.SameFile(typed, cleaned) {
			return "", fmt.Errorf("%s has .. after a symbolic link: pass what realpath prints for it", path)
		}
	}
	return abs, nil
}

// manifest collects the entries that are to be sent with a command, by their absolute paths.
type manifest map[string]Entry

func (m manifest) add(entries ...Entry) {
	for _, e := range entries {
		if _, known := m[e.Path]; !known || e.Target == "" { // what a link leads to wins over the link
			m[e.Path] = e
		}
	}
}

// ship prepares the files of a command. The caller must release the shipment.
func (s *shipper) ship(ctx context.Context, c *command, input []value) (*shipment, error) {
	sh := &shipment{sent: map[string]fs.FileInfo{}, appends: map[string]bool{}, scope: []string{s.dir}}
	m := manifest{}
	m.add(s.base...)
	for _, v := range input {
		if !v.shipped {
			continue
		}
		abs, err := s.absolute(v.text)
		if err != nil {
			return sh, err
		}
		entries, err := listTree(abs, false)
		if err != nil {
			return sh, err
		}
		m.add(entries...)
		s.addParents(m, sh, v.text)
	}
	for _, n := range c.names {
		if err := s.addName(m, sh, n); err != nil {
			return sh, err
		}
	}
	inline := 0
	for _, path := range slices.Sorted(maps.Keys(m)) {
		f := File{Entry: m[path]}
		if sh.appends[path] && !slices.ContainsFunc(input, s.is(path)) {
			continue // it starts empty, and what comes back is appended
		}
		delete(sh.appends, path)
		if f.Mode.IsRegular() {
			if err := s.load(ctx, sh, &f, inline < inlineTotal); err != nil {
				return sh, err
			}
		}
		inline += len(f.Data)
		if !f.Removed {
			sh.files = append(sh.files, f)
		}
	}
	return sh, nil
}

// is returns a function that reports whether a value of an input is sent as the file at the
// absolute path.
func (s *shipper) is(path string) func(value) bool {
	return func(v value) bool { return v.shipped && (v.text == path || filepath.Join(s.dir, v.text) == path) }
}

// addParents adds to m the directories that lead to path, as far as they exist. The deepest of them
// is added to the shipment's scope.
func (s *shipper) addParents(m manifest, sh *shipment, path string) {
	last := ""
	for i := range len(path) {
		if path[i] != '/' || i == 0 {
			continue
		}
		info, err := os.Stat(path[:i])
		if err != nil || !info.IsDir() {
			break
		}
		if abs, err := s.absolute(path[:i]); err == nil {
			m.add(Entry{Path: abs, Mode: info.Mode()})
			last = abs
		}
	}
	if last != "" {
		sh.scope = append(sh.scope, last)
	}
}

// addName adds to m the files that a word of the command may name. In a word such as --in=FILE, the
// part after = counts too. An absolute path means a file of the peer and is not sent, unless it
// comes from an input.
func (s *shipper) addName(m manifest, sh *shipment, n name) error {
	words := []string{n.path}
	if _, operand, ok := strings.Cut(n.path, "="); ok {
		words = append(words, operand)
	}
	for _, word := range words {
		path, mirrored := strings.CutPrefix(word, rootMark)
		if path == "" || filepath.IsAbs(path) && !mirrored {
			continue
		}
		for _, path := range expand(path, n.use) {
			s.addParents(m, sh, path)
			abs, err := s.absolute(path)
			if err != nil {
				return err
			}
			if n.use == useAppend {
				sh.appends[abs] = true
			}
			if n.use != useAppend && n.use != useWrite && (!n.fromInput || s.as != AsText) {
				if err := s.addNamed(m, sh, abs, n.fromInput && n.use != usePattern); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// expand returns the word itself, followed by the paths that it matches if it is a pattern.
func expand(word string, u use) []string {
	words := []string{word}
	if u != usePattern {
		return words
	}
	matches, _ := filepath.Glob(strings.ReplaceAll(word, "[!", "[^")) // a bad pattern is text
	for _, match := range matches {
		if !strings.HasPrefix(filepath.Base(match), ".") || strings.HasPrefix(filepath.Base(word), ".") {
			words = append(words, match)
		}
	}
	return words
}

// addNamed adds to m the file or directory at path, if there is one. A directory is sent without
// its content if it is derived from an input, as {//} is, or if it is the working directory or
// above it.
func (s *shipper) addNamed(m manifest, sh *shipment, path string, derived bool) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
	case info.Mode().IsRegular():
		m.add(Entry{Path: path, Mode: info.Mode()})
	case info.IsDir():
		m.add(Entry{Path: path, Mode: info.Mode()})
		sh.scope = append(sh.scope, path)
		if !derived && !within(s.dir, path) {
			return s.addContent(m, path)
		}
	}
	return nil
}

// addContent adds to m what is in a directory that a command names. A command must not find it empty instead.
func (s *shipper) addContent(m manifest, dir string) error {
	content, seen := s.named[dir]
	if !seen {
		content.entries, content.err = listTree(dir, true)
		s.named[dir] = content
	}
	isInBase := func(base string) bool { return within(dir, base) }
	if content.err != nil && !slices.ContainsFunc(s.baseFiles, isInBase) {
		name := relative(s.dir, dir)
		return fmt.Errorf("the directory %s is not sent, since %w; if the command reads it, add --basefile %s; "+
			"if it only writes there, name the file, as in %s", name, content.err, quote(name), name+"/{/}")
	}
	m.add(content.entries...)
	return nil
}

// relative names a path for a user who is in dir.
func relative(dir, path string) string {
	if rel, err := filepath.Rel(dir, path); err == nil && within(path, dir) {
		return rel
	}
	return path
}

// listTree lists a file, or a directory and all that is in it. A link to a regular file is listed
// as that file, unless it is relative and stays within top. If bounded is set, a tree beyond
// namedDirEntries or namedDirBytes is an error.
func listTree(top string, bounded bool) ([]Entry, error) {
	info, err := os.Stat(top)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []Entry{{Path: top, Mode: info.Mode()}}, nil
	}
	var entries []Entry
	var size int64
	err = filepath.WalkDir(top+"/", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		e := Entry{Path: filepath.Clean(path)}
		info, err := os.Stat(path)
		switch {
		case d.Type()&fs.ModeSymlink != 0 && (err != nil || !info.Mode().IsRegular() || staysIn(top, path)):
			e.Mode = fs.ModeSymlink
			if e.Target, err = os.Readlink(path); err != nil {
				return err
			}
		case err != nil:
			return err
		case info.IsDir(), info.Mode().IsRegular():
			e.Mode, size = info.Mode(), size+info.Size()
		default:
			return nil // a socket, pipe or device has no content to copy
		}
		entries = append(entries, e)
		if bounded && (len(entries) > namedDirEntries || size > namedDirBytes) {
			return fmt.Errorf("it has more than %d files or %d MiB", namedDirEntries, namedDirBytes>>20)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return entries, nil
}

// staysIn reports whether a link will lead to the same file in a copy of dir.
func staysIn(dir, link string) bool {
	target, err := os.Readlink(link)
	return err == nil && !filepath.IsAbs(target) && within(filepath.Join(filepath.Dir(link), target), dir)
}

// load gives a file its content: in f.Data if it is small and mayInline is set, and otherwise as chunks in the object
// store, which commands share.
func (s *shipper) load(ctx context.Context, sh *shipment, f *File, mayInline bool) error {
	file, err := os.Open(f.Path)
	if errors.Is(err, fs.ErrNotExist) { // an earlier command has removed it
		f.Removed = true
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	f.Mode, f.Modified = info.Mode(), info.ModTime()
	sh.sent[f.Path], sh.size = info, sh.size+info.Size()
	if mayInline && info.Size() <= inlineFile {
		f.Data, err = io.ReadAll(file)
		return err
	}
	st := s.stored[f.Path]
	if st == nil || !unchanged(st.info, info) {
		st = &stored{path: f.Path, info: info}
		if err := st.put(ctx, file); err != nil {
			st.release()
			return err
		}
		s.stored[f.Path] = st
	}
	st.users++
	sh.stored, f.Chunks = append(sh.stored, st), st.chunks
	return nil
}

// put copies a file into the object store, in chunks of at most chunkSize.
func (st *stored) put(ctx context.Context, file io.Reader) error {
	var chunk bytes.Buffer
	for {
		chunk.Reset()
		if n, err := chunk.ReadFrom(io.LimitReader(file, chunkSize)); n == 0 || err != nil {
			return err
		}
		ref, err := raygo.Put(ctx, chunk.Bytes())
		if err != nil {
			return err
		}
		st.chunks = append(st.chunks, ref)
	}
}

func (st *stored) release() {
	for _, chunk := range st.chunks {
		raygo.Release(chunk)
	}
}

// release frees the content that no other command needs.
func (s *shipper) release(sh *shipment) {
	for _, st := range sh.stored {
		st.users--
		if st.users > 0 {
			continue
		}
		st.release()
		if s.stored[st.path] == st {
			delete(s.stored, st.path)
		}
	}
}
