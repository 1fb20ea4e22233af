package raygo

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	shared "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/internal/usedfiles"
	"github.com/raygo/raygo/sdk/ipc"
)

// Memoize declares the function pure: a call with the same arguments may be
// answered with an earlier result. Results are kept in memory, for one build of the program.
func Memoize() Option {
	return func(s *settings) error {
		if s.f.yields {
			return errors.New("Memoize: a generator cannot be memoized")
		}
		s.wire.Memoize, s.memo = true, nil
		return nil
	}
}

// MemoizeVersion is Memoize with results that are cached on disk, and outlast the peers and the build. A call is
// known by the function's name, file and types, by its arguments, by the program's command line, and by the version.
// Its result is reused only while the files that its arguments or the command line name are as it has left them.
//
// Code is not compared: change the version whenever the function, something that it calls, or another file that it
// reads has changed. The function must have a single result. 'raygo cache' lists and clears the results.
func MemoizeVersion(version string) Option {
	return func(s *settings) error {
		switch {
		case s.f.yields:
			return errors.New("MemoizeVersion: a generator cannot be memoized")
		case version == "" || len(version) > ipc.MaxMemoVersion:
			return fmt.Errorf("MemoizeVersion: the version must have 1 to %d bytes", ipc.MaxMemoVersion)
		}
		source := s.f.caller[:max(strings.LastIndexByte(s.f.caller, ':'), 0)]
		s.wire.Memoize, s.memo = true, &memoVersion{version: version, source: source}
		return nil
	}
}

// memoVersion is what MemoizeVersion has set.
type memoVersion struct {
	version string
	// source is the file that registers the function.
	source string
}

// checkMemo returns an error if the call has a version, but its result could not be cached.
func (c *call) checkMemo() error {
	switch o := &c.co.wire; {
	case c.co.memo == nil:
	case o.NumReturns != 1 || o.Parts() > 0:
		return fmt.Errorf("MemoizeVersion: %s must have a single result: return a struct", c.co.f.name)
	case c.sc.task == nil && c.sc.s.isGuest():
		// The result of another build's code would be cached under this build's version.
		return fmt.Errorf("MemoizeVersion: a program that has attached to a job cannot call %s with a version, "+
			"because the job may run another build of it: use Options(Memoize())", c.co.f.name)
	}
	return nil
}

// describeMemo appends the last argument of a call that has a version.
func (c *call) describeMemo(b []byte) []byte {
	f := c.co.f
	m := ipc.MemoCall{
		Job: c.task.Job(), Version: c.co.memo.version, Function: f.name, Source: c.co.memo.source, Whole: true,
		Checked: true, Digest: sha256.Sum256(fmt.Appendf(nil, "%q", memoParts(f, c.co.wire.Env))),
	}
	if !c.sc.s.welcome.MemoNotes {
		c.enc.Warn("results of " + f.name + " are not reused by later runs: that needs peers of raygo 0.7.0 or later")
	}
	if what := c.enc.inGo.Unsteady; what != "" {
		c.enc.Warn(fmt.Sprintf("cached results of %s may not be found again: an argument has a %s, whose own "+
			"encoding may differ between runs", f.name, what))
	}
	return m.AppendArg(b)
}

// commandLine stands for the program's flags, whichever package parses them. Workers have their driver's.
var commandLine = slices.Clone(os.Args[min(1, len(os.Args)):])

var commandLineDigest = sync.OnceValue(func() string { return partDigest(fmt.Sprintf("%q", commandLine)) })

func partDigest(text string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(text))) }

// memoParts returns a digest of each part of a call's key, apart from its version and arguments.
func memoParts(f *function, env map[string]string) map[string]string {
	return map[string]string{
		"its types":           partDigest(f.full + "\x00" + f.sig),
		"its option Env":      partDigest(shared.EnvKey(env)),
		"the program's flags": commandLineDigest(),
	}
}

// cachedCall is a worker's attempt of a call with a version.
type cachedCall struct {
	offers [][]byte
	files  usedfiles.Set
	note   ipc.MemoNote
}

// newCachedCall returns nil unless the peer wants to know which files the call has used.
func newCachedCall(e *ipc.Execute) *cachedCall {
	if e.Memo == nil {
		return nil
	}
	described, err := ipc.ParseMemoCall(bytes.Clone(e.Memo))
	if err != nil || !described.Checked {
		return nil
	}
	return &cachedCall{offers: described.Offers, note: ipc.MemoNote{Task: e.Task}}
}

// call confirms an offer, or else calls the function and notes its files.
func (c *cachedCall) call(ctx context.Context, function body, out *outbound) error {
	for _, offer := range c.offers {
		c.note.Changed = usedfiles.Changed(offer)
		if c.note.Changed == "" {
			digest := sha256.Sum256(offer)
			out.spans = append(out.spans, span{from: len(out.enc.buf), to: len(out.enc.buf) + len(digest)})
			out.enc.buf = append(out.enc.buf, digest[:]...)
			value := ipc.Value{Kind: ipc.ValueInline, Format: ipc.FormatMemo}
			out.res.Outcomes = append(out.res.Outcomes, ipc.Outcome{Value: value})
			return nil
		}
	}
	c.files.AddFlags(commandLine)
	c.files.Begin()
	if err := function(ctx, out); err != nil {
		return err
	}
	conditions, err := c.files.Conditions()
	if err != nil {
		c.note.Refusal = err.Error()
	}
	c.note.Conditions = conditions
	return nil
}

// summarize keeps the line that the job has for the program's end, or shows it if the peer wants that.
func (s *attachment) summarize(l *ipc.Log) {
	s.summary.Store(&l.Summary)
	if len(l.Lines) > 0 {
		s.showSummary()
	}
}

// showSummary shows that line, if there is one.
func (s *attachment) showSummary() {
	if text := s.summary.Swap(nil); text != nil {
		say("%s", *text)
	}
}
