// Package usedfiles notes the files that the arguments of a cached call name, and tells later whether they have
// changed. Its conditions are those of an ipc.MemoNote: paths and their stamps, each ended by a zero byte.
package usedfiles

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	// maxRead is the size up to which a file counts by content. A larger one counts by place, size and time.
	maxRead = 16 << 20
	// maxFiles bounds the files of a call, and those of a folder. Beyond it, the result is not cached.
	maxFiles = 10_000
	// maxValues bounds the search in one argument, and maxPath the length of a text that may be a path.
	maxValues = 100_000
	maxPath   = 1024
	// maxWords bounds the texts without a slash or an extension that are tried as paths.
	maxWords = 64
	// maxOfFlag bounds the files of a folder on the command line that count for every call.
	maxOfFlag = 256

	absent = "absent"
)

// foldersOfFlags has the results of fewFilesIn. The command line bounds it.
var foldersOfFlags sync.Map

var errTooMany = fmt.Errorf("its arguments name over %d files, too many to compare", maxFiles)

// Set has the paths that one call may use. The zero value is ready for use.
type Set struct {
	// paths says of each whether it counts even while there is no such file.
	paths map[string]bool
	words int
	// before has the times of the files in the named folders.
	before map[string]time.Time
}

// AddArgument adds the texts in a value.
func (s *Set) AddArgument(argument any) {
	queue := []reflect.Value{reflect.ValueOf(argument)}
	for i := 0; i < len(queue); i++ {
		switch v := queue[i]; v.Kind() {
		case reflect.String:
			s.add(v.String())
		case reflect.Pointer, reflect.Interface:
			if len(queue) < maxValues {
				queue = append(queue, v.Elem())
			}
		case reflect.Struct:
			for k := range v.NumField() {
				if field := v.Type().Field(k); field.IsExported() || field.Anonymous {
					queue = append(queue, v.Field(k))
				}
			}
		case reflect.Slice, reflect.Array:
			isNumbers := v.Type().Elem().Kind() <= reflect.Complex128
			for k := 0; !isNumbers && k < v.Len() && len(queue) < maxValues; k++ {
				queue = append(queue, v.Index(k))
			}
		case reflect.Map:
			for pairs := v.MapRange(); len(queue) < maxValues && pairs.Next(); {
				queue = append(queue, pairs.Key(), pairs.Value())
			}
		}
	}
}

// AddFlags adds the files and folders that a command line names. It comes after the arguments.
func (s *Set) AddFlags(args []string) {
	for _, arg := range args {
		if strings.HasPrefix(arg, "-test.") { // go test writes to those files
			continue
		}
		if strings.HasPrefix(arg, "-") {
			_, arg, _ = strings.Cut(arg, "=")
		}
		switch info, err := os.Stat(arg); {
		case err != nil:
		case info.Mode().IsRegular():
			s.add(arg)
		case info.IsDir():
			s.addFolderOfFlag(filepath.Clean(arg))
		}
	}
}

// addFolderOfFlag adds those of its files that the arguments name, or else those that it had at first.
func (s *Set) addFolderOfFlag(folder string) {
	hasShare := false
	for _, text := range slices.Collect(maps.Keys(s.paths)) {
		joined := filepath.Join(folder, text)
		if _, err := os.Stat(joined); err == nil {
			s.paths[joined], hasShare = true, true
		}
		hasShare = hasShare || strings.HasPrefix(filepath.Clean(text)+"/", folder+"/")
	}
	if !hasShare {
		for _, file := range fewFilesIn(folder) {
			s.add(file)
		}
	}
}

// fewFilesIn lists the files of a small folder as they were at its first use, and none of a large one.
func fewFilesIn(folder string) []string {
	if known, ok := foldersOfFlags.Load(folder); ok {
		return known.([]string)
	}
	files, err := filesIn(folder)
	if err != nil || len(files) > maxOfFlag {
		files = nil
	}
	foldersOfFlags.Store(folder, files)
	return files
}

func (s *Set) add(text string) {
	isName := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	if len(text) > maxPath || strings.ContainsAny(text, "\x00\n") || strings.Contains(text, "://") ||
		!strings.ContainsFunc(text, isName) {
		return
	}
	isLikely := strings.Contains(text, "/") || strings.ContainsFunc(filepath.Ext(text), unicode.IsLetter)
	if !isLikely {
		s.words++
	}
	if s.paths == nil {
		s.paths = map[string]bool{}
	}
	if isLikely || s.words <= maxWords {
		s.paths[text] = isLikely && !strings.Contains(text, " ") && len(s.paths) < maxWords
	}
}

// Begin notes how the named folders are before the function starts.
func (s *Set) Begin() {
	s.before = map[string]time.Time{}
	for path := range s.paths {
		files, _ := filesIn(path) // Conditions reports an error that matters
		for _, file := range files {
			s.before[file] = modified(file)
		}
	}
}

func modified(file string) time.Time {
	if info, err := os.Stat(file); err == nil {
		return info.ModTime()
	}
	return time.Time{}
}

// Conditions describes the files as they are now. It returns nothing if there are none.
func (s *Set) Conditions() (conditions []byte, err error) {
	count := 0
	for _, named := range slices.Sorted(maps.Keys(s.paths)) {
		for _, path := range s.partsOf(named) {
			stamp, err := stampOf(path)
			if err != nil {
				return nil, err
			}
			if stamp != absent || s.paths[path] {
				conditions = fmt.Appendf(conditions, "%s\x00%s\x00", path, stamp)
				count++
			}
			if count > maxFiles {
				return nil, errTooMany
			}
		}
	}
	return conditions, nil
}

// partsOf returns what counts of a path. If files were written into a folder during the call, other calls are likely
// to add more, so the other files with the same extensions do not count.
func (s *Set) partsOf(path string) []string {
	files, err := filesIn(path)
	written, ofOutputs := map[string]bool{}, map[string]bool{}
	for _, file := range files {
		if !modified(file).Equal(s.before[file]) {
			written[file], ofOutputs[filepath.Ext(file)] = true, true
		}
	}
	if err != nil || len(written) == 0 {
		return []string{path}
	}
	return slices.DeleteFunc(files, func(file string) bool { return ofOutputs[filepath.Ext(file)] && !written[file] })
}

// Changed names a file that is not as some conditions describe it, or returns "".
func Changed(conditions []byte) string {
	fields := strings.Split(string(conditions), "\x00")
	for i := 0; i+1 < len(fields); i += 2 {
		if stamp, err := stampOf(fields[i]); err != nil || stamp != fields[i+1] {
			return fields[i]
		}
	}
	return ""
}

// filesIn lists the files below a folder, without hidden ones.
func filesIn(folder string) (files []string, err error) {
	err = fs.WalkDir(os.DirFS(folder), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || path == ".":
			return err
		case entry.IsDir() && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case len(files) == maxFiles:
			return errTooMany
		case !entry.IsDir() && !strings.HasPrefix(entry.Name(), "."):
			files = append(files, filepath.Join(folder, path))
		}
		return nil
	})
	return files, err
}

// stampOf returns a text that changes with a file, or with the files of a folder.
func stampOf(path string) (string, error) {
	info, _ := os.Stat(path)
	if info == nil {
		return absent, nil
	}
	files := []string{path}
	if info.IsDir() {
		var err error
		if files, err = filesIn(path); err != nil {
			return "", err
		}
	}
	digest, room := sha256.New(), int64(maxRead)
	for _, file := range files {
		read, err := describe(digest, file, room)
		if err != nil {
			return "", err
		}
		room -= read
	}
	return fmt.Sprintf("%.12x", digest.Sum(nil)), nil
}

// describe writes a file's digest, or its place and time if it has more than room bytes.
func describe(w io.Writer, path string, room int64) (read int64, err error) {
	info, _ := os.Stat(path)
	if info == nil || !info.Mode().IsRegular() {
		return 0, nil
	}
	fmt.Fprintf(w, "%q %d\n", path, info.Size())
	if info.Size() > room {
		place, err := filepath.Abs(path)
		fmt.Fprintf(w, "%q %d\n", place, info.ModTime().UnixNano())
		return 0, err
	}
	digest, err := digestOf(path, info, time.Now())
	fmt.Fprintf(w, "%x\n", digest)
	return info.Size(), err
}
