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
	null  bool

	stdinUsed bool
	files     []*os.File
	lists     []shell.Inputs // of which every combination is run
	columns   int
}

// parse takes the files of --arg-file and the arguments from the first separator on. columns is 0 if
// the number of columns depends on the input.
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

// addGroup adds what follows one separator.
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

func (l *inputLists) add(list shell.Inputs, linked bool) {
	l.columns++
	if last := len(l.lists) - 1; linked {
		l.lists[last] = shell.Linked(l.lists[last], list)
	} else {
		l.lists = append(l.lists, list)
	}
}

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
