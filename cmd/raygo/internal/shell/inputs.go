package shell

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Inputs yields the values of each command, one for each column. An error is the last element.
type Inputs = iter.Seq2[[]string, error]

// longestInput is the limit in bytes for one input that is read from a file.
const longestInput = 1 << 20

// Words returns inputs of one column.
func Words(words []string) Inputs {
	return func(yield func([]string, error) bool) {
		for _, word := range words {
			if !yield([]string{word}, nil) {
				return
			}
		}
	}
}

// List reads inputs of one column from r. Each line is an input, and blank lines are skipped. If
// null is set, each input ends in a NUL byte instead. name stands for r in errors.
func List(r io.Reader, name string, null bool) Inputs {
	return func(yield func([]string, error) bool) {
		sc := bufio.NewScanner(r)
		sc.Split(splitAt("\x00"))
		if !null {
			sc = textLines(r)
		}
		sc.Buffer(nil, longestInput)
		for sc.Scan() {
			text := sc.Text()
			if strings.Contains(text, "\x00") {
				yield(nil, fmt.Errorf("%s has a NUL byte: pass -0 if NUL separates its inputs", name))
				return
			}
			if (null || strings.TrimSpace(text) != "") && !yield([]string{text}, nil) {
				return
			}
		}
		switch err := sc.Err(); {
		case errors.Is(err, bufio.ErrTooLong):
			yield(nil, fmt.Errorf("%s has an input of more than %d bytes", name, longestInput))
		case err != nil:
			yield(nil, fmt.Errorf("read %s: %w", name, err))
		}
	}
}

// textLines returns a scanner for the lines of r, whatever its line ends and byte order mark. CRLF
// yields an additional, empty line.
func textLines(r io.Reader) *bufio.Scanner {
	sc := bufio.NewScanner(&withoutBOM{r: bufio.NewReader(r)})
	sc.Split(splitAt("\r\n"))
	return sc
}

// splitAt returns a split function that ends a token at any of the bytes in separators.
func splitAt(separators string) bufio.SplitFunc {
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if i := bytes.IndexAny(data, separators); i >= 0 {
			return i + 1, data[:i], nil
		}
		if atEOF && len(data) > 0 {
			return len(data), data, nil
		}
		return 0, nil, nil
	}
}

// withoutBOM drops a byte order mark, and decodes UTF-16 if the mark says so. Other bytes pass
// unchanged, whether or not they are UTF-8.
type withoutBOM struct {
	r *bufio.Reader
	// decoded yields the text after the mark. It is nil until Read has seen the first bytes.
	decoded io.Reader
}

// Read reads decoded text. To find a mark it waits for more than the first byte only if that byte
// could begin one, so a short line on a pipe is not held up.
func (w *withoutBOM) Read(b []byte) (int, error) {
	if w.decoded == nil {
		first, err := w.r.Peek(1)
		if err != nil {
			return 0, err
		}
		w.decoded = w.r
		if first[0] >= 0xef {
			switch start, _ := w.r.Peek(3); { // a shorter text has no mark
			case string(start) == "\ufeff":
				_, _ = w.r.Discard(len(start))
			case bytes.HasPrefix(start, []byte{0xff, 0xfe}), bytes.HasPrefix(start, []byte{0xfe, 0xff}):
				w.decoded = transform.NewReader(w.r, unicode.BOMOverride(transform.Nop))
			}
		}
	}
	return w.decoded.Read(b)
}

// Columns splits each value of inputs at a separator, and trims the spaces around the parts.
func Columns(inputs Inputs, separator *regexp.Regexp) Inputs {
	return func(yield func([]string, error) bool) {
		for input, err := range inputs {
			var columns []string
			for _, text := range input {
				for _, column := range separator.Split(text, -1) {
					columns = append(columns, strings.TrimSpace(column))
				}
			}
			if !yield(columns, err) {
				return
			}
		}
	}
}

// Product returns every combination of an input of a with one of b. It reads b once, at the start.
func Product(a, b Inputs) Inputs {
	return func(yield func([]string, error) bool) {
		seconds, err := collect(b)
		if err != nil {
			yield(nil, err)
			return
		}
		for first, err := range a {
			if err == nil && len(seconds) == 0 {
				err = errors.New("one list of inputs is empty, so there is no combination to run")
			}
			if err != nil {
				yield(nil, err)
				return
			}
			for _, second := range seconds {
				if !yield(slices.Concat(first, second), nil) {
					return
				}
			}
		}
	}
}

// Linked pairs the inputs of a and b in order. It is an error if their numbers differ.
func Linked(a, b Inputs) Inputs {
	return func(yield func([]string, error) bool) {
		firsts, errA := collect(a)
		seconds, errB := collect(b)
		err := errors.Join(errA, errB)
		if err == nil && len(firsts) != len(seconds) {
			err = fmt.Errorf("linked lists must be equally long, and these have %d and %d inputs",
				len(firsts), len(seconds))
		}
		if err != nil {
			yield(nil, err)
			return
		}
		for i := range firsts {
			if !yield(slices.Concat(firsts[i], seconds[i]), nil) {
				return
			}
		}
	}
}

func collect(inputs Inputs) (all [][]string, err error) {
	for input, err := range inputs {
		if err != nil {
			return nil, err
		}
		all = append(all, input)
	}
	return all, nil
}
