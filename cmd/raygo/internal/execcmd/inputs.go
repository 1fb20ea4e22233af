package execcmd

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/shell"
)

func isListSeparator(arg string) bool {
	return slices.Contains([]string{":::", ":::+", "::::", "::::+"}, arg)
}

// inputLists reads the lists of inputs on the command line of raygo exec.
type inputLists struct {
	stdin io.Reader
	// null says that inputs in files end in a NUL byte instead of a newline.
	null bool

	// stdinUsed says that a list reads standard input. Only one list may.
	stdinUsed bool
	// files are the open files from which lists are read while commands run.
	files []*os.File
	// lists has the lists so far, and a command runs for every combination of their inputs. Lists
	// that :::+ or ::::+ has paired are one element.
	lists []shell.Inputs
	// columns is the number of values that each command gets: one from every list, paired or not.
	columns int
}

// parse returns the inputs of all commands. argFiles are the files of --arg-file, and args are the
// arguments from the first separator on. With neither, it reads standard input. columns is the
// number of values in each input, or 0 if colsep makes that vary.
func (l *inputLists) parse(argFiles, args []string, colsep string) (_ shell.Inputs, columns int, _ error) {
	if len(argFiles) == 0 && len(args) == 0 {
		argFiles = []string{"-"}
	}
	if len(argFiles) > 0 {
		args = slices.Concat([]string{"::::"}, argFiles, args)
	}
	for len(args) > 0 {
		n := slices.IndexFunc(args[1:], isListSeparator) + 1
		if n == 0 {
			n = len(args)
		}
		if err := l.addGroup(args[0], args[1:n]); err != nil {
			return nil, 0, err
		}
		args = args[n:]
	}
	inputs := l.lists[0]
	for _, list := range l.lists[1:] {
		inputs = shell.Product(inputs, list)
	}
	if colsep == "" {
		return inputs, l.columns, nil
	}
	separator, err := regexp.Compile(colsep)
	if err != nil {
		return nil, 0, cli.Usagef("--colsep: %v", err)
	}
	if separator.MatchString("") {
		return nil, 0, cli.Usagef("--colsep %q is a regular expression that matches empty text: try %q",
			colsep, "["+colsep+"]")
	}
	return shell.Columns(inputs, separator), 0, nil
}

// addGroup adds the lists for the arguments that follow one separator. After ::: the arguments are
// one list, and after :::: each names a file that has a list.
func (l *inputLists) addGroup(separator string, args []string) error {
	separator, linked := strings.CutSuffix(separator, "+")
	switch {
	case linked && len(l.lists) == 0:
		return cli.Usagef("%s+ pairs a list with the one before it, and there is none", separator)
	case separator == ":::":
		l.add(shell.Words(args), linked)
		return nil
	case len(args) == 0:
		return cli.Usagef("%s takes the name of a file with inputs", separator)
	}
	for _, path := range args {
		list, err := l.open(path)
		if err != nil {
			return err
		}
		l.add(list, linked)
	}
	return nil
}

// add adds a list. If linked is set, its inputs are paired in order with those of the list before.
func (l *inputLists) add(list shell.Inputs, linked bool) {
	l.columns++
	if last := len(l.lists) - 1; linked {
		l.lists[last] = shell.Linked(l.lists[last], list)
	} else {
		l.lists = append(l.lists, list)
	}
}

// open returns the list in the file at path, or on standard input if path is "-".
func (l *inputLists) open(path string) (shell.Inputs, error) {
	if path == "-" {
		if l.stdinUsed {
			return nil, cli.Usagef("standard input can be only one of the lists")
		}
		l.stdinUsed = true
		return shell.List(l.stdin, "standard input", l.null), nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read the inputs: %w", err)
	}
	l.files = append(l.files, file)
	return shell.List(file, path, l.null), nil
}

func (l *inputLists) close() {
	for _, file := range l.files {
		_ = file.Close()
	}
}
