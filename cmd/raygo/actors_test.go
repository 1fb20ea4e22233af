package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	raygo "github.com/raygo/raygo/sdk"
)

type parrot struct{}

func newParrot(context.Context) (*parrot, error) {
	fmt.Println("hatched")
	return &parrot{}, nil
}

func (*parrot) Say(_ context.Context, line string) (int, error) { return fmt.Println(line) }

func (*parrot) Exit(_ context.Context, code int) (int, error) {
	os.Exit(code)
	return 0, nil
}

var (
	parrotActor = raygo.Actor0(newParrot, raygo.MaxRestarts(1))
	parrotSay   = raygo.Method1((*parrot).Say)
	parrotExit  = raygo.Method1((*parrot).Exit)
)

// prints waits until a command prints all of some texts.
func (s *seen) prints(command string, texts ...string) {
	s.t.Helper()
	last := ""
	s.until(fmt.Sprintf("%q in raygo %s", texts, command), func() bool {
		_, out, errOut := try(s.t, strings.Fields(command)...)
		for _, text := range texts {
			if !strings.Contains(out, text) {
				if out+errOut != last {
					last = out + errOut
					s.t.Logf("raygo %s does not print %q yet:\n%s", command, text, last)
				}
				return false
			}
		}
		return true
	})
}

func (s *seen) say(a raygo.Actor[*parrot], line string) {
	s.t.Helper()
	if _, err := raygo.Get(s.ctx, parrotSay.Options(raygo.MaxRetries(-1)).Remote(s.ctx, a, line)); err != nil {
		s.t.Fatal(err)
	}
}

// inHistory reports whether a peer under dir has written a row with an ID and, soon after it, a state.
func inHistory(t *testing.T, dir, id, state string) (found bool) {
	row := regexp.MustCompile(`(?s)` + id + `.{1,40}` + state)
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		if filepath.Base(filepath.Dir(path)) == "history" {
			b, _ := os.ReadFile(path) // the list of running tasks is replaced at any time
			found = found || row.Match(b)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}
