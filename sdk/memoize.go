package raygo

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/sdk/internal/inputs"
)

// Memoize declares the function pure: a call with the same arguments may be answered with an earlier result of the
// same job, also after the program has restarted. Results are kept in memory.
func Memoize() Option {
	return func(s *settings) error {
		if s.f.yields {
			return errors.New("Memoize: a generator cannot be memoized")
		}
		s.wire.Memoize, s.memo = true, nil
		return nil
	}
}

// MemoizeVersion is Memoize with results that are cached on disk. Together with [Inputs] it promises that a result
// depends only on the call's arguments, the executable, its command line and those files. Later jobs then reuse it. If
// anything else changes, change the version.
//
// The function must have a single result. 'raygo cache' lists and clears the results.
func MemoizeVersion(version string) Option {
	return func(s *settings) error {
		switch {
		case s.f.yields:
			return errors.New("MemoizeVersion: a generator cannot be memoized")
		case version == "" || len(version) > ipc.MaxMemoVersion:
			return fmt.Errorf("MemoizeVersion: the version must have 1 to %d bytes", ipc.MaxMemoVersion)
		}
		s.wire.Memoize = true
		s.editMemo().version = version
		return nil
	}
}

// Inputs declares the files, folders and globs that a function with [MemoizeVersion] reads. Without this option no
// other job reuses its results. Inputs() declares that it reads none.
//
// A result is reused only while those files are unchanged, and a missing file counts as missing. A relative path starts
// at the worker's working directory. No argument is taken for a path, so declare a call's own file with the call:
//
//	Count.Options(raygo.Inputs(path)).Remote(ctx, path)
//
// If the option is given several times, all their paths count.
func Inputs(paths ...string) Option {
	return func(s *settings) error {
		memo := s.editMemo()
		memo.declared, memo.inputs = true, slices.Concat(memo.inputs, paths)
		if err := inputs.Validate(memo.inputs, ipc.MaxMemoInputs); err != nil {
			return fmt.Errorf("Inputs: %w", err)
		}
		return nil
	}
}

// AcrossBuilds lets other builds of the program reuse the results of a function with [MemoizeVersion] and [Inputs].
// Its code is then not compared: change the version whenever the function, or anything that it calls, has changed.
func AcrossBuilds() Option {
	return func(s *settings) error {
		s.editMemo().acrossBuilds = true
		return nil
	}
}

// memoVersion is what MemoizeVersion, Inputs and AcrossBuilds have set.
type memoVersion struct {
	version      string
	inputs       []string
	declared     bool // Inputs was given, if only without paths
	acrossBuilds bool
}

// editMemo gives the settings their own copy of memo, which other options share.
func (s *settings) editMemo() *memoVersion {
	var memo memoVersion
	if s.memo != nil {
		memo = *s.memo
	}
	s.memo = &memo
	return s.memo
}

// checkMemo returns an error if the call has options of the cache, but its result could not be cached.
func (c *call) checkMemo() error {
	switch o := &c.co.wire; {
	case c.co.memo == nil:
	case c.co.memo.version == "":
		return fmt.Errorf("Inputs, AcrossBuilds: give %s the option MemoizeVersion too", c.co.f.name)
	case o.NumReturns != 1 || o.Parts() > 0:
		return fmt.Errorf("MemoizeVersion: %s must have a single result: return a struct", c.co.f.name)
	case c.sc.task == nil && c.sc.s.isGuest():
		// The result of another build's code would be cached under this build's key.
		return fmt.Errorf("MemoizeVersion: a program that has attached to a job cannot call %s with a version, "+
			"because the job may run another build of it: use Options(Memoize())", c.co.f.name)
	case !c.co.memo.acrossBuilds:
		if _, err := executableDigest(); err != nil {
			return fmt.Errorf("MemoizeVersion: read this program's executable: %w", err)
		}
	}
	return nil
}

// memoClass describes a function that has a version.
func (co *callOptions) memoClass() *ipc.MemoClass {
	return &ipc.MemoClass{
		Version: co.memo.version, Source: co.f.caller[:max(strings.LastIndexByte(co.f.caller, ':'), 0)],
		Parts: co.memoParts(), Declared: co.memo.declared,
	}
}

// memoParts returns a digest of each part of a call's key, apart from its version, arguments and inputs.
func (co *callOptions) memoParts() map[string]string {
	parts := map[string]string{
		"its types":           partDigest(co.f.full + "\x00" + co.f.sig),
		"its option Env":      partDigest(model.EnvKey(co.wire.Env)),
		"the program's flags": commandLineDigest,
	}
	if !co.memo.acrossBuilds {
		parts["the executable"], _ = executableDigest() // checkMemo has reported an error
	}
	return parts
}

// describeMemo appends the last argument of a call that has a version.
func (c *call) describeMemo(b []byte) []byte {
	names := c.co.memo.inputs
	m := ipc.MemoCall{
		Digest: sha256.Sum256(fmt.Appendf(nil, "%q %q", c.class.def.Memo.Parts, names)), Whole: true, Inputs: names,
	}
	if what := c.enc.inGo.Unsteady; what != "" {
		c.enc.Warn(fmt.Sprintf("cached results of %s may not be found again: an argument has a %s, whose own "+
			"encoding may differ between runs", c.co.f.name, what))
	}
	return m.AppendArg(b)
}

// commandLineDigest stands for the program's flags, whichever package parses them. Workers have their driver's.
var commandLineDigest = partDigest(fmt.Sprintf("%q", os.Args[min(1, len(os.Args)):]))

var executableDigest = sync.OnceValues(func() (string, error) {
	self, err := platform.OpenSelf()
	if err != nil {
		return "", err
	}
	defer self.Close()
	digest := sha256.New()
	_, err = io.Copy(digest, self)
	return fmt.Sprintf("%.16x", digest.Sum(nil)), err
})

func partDigest(text string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(text))) }

// cachedCall is a worker's attempt of a call with a version.
type cachedCall struct {
	described ipc.MemoCall
	note      ipc.MemoNote
}

// newCachedCall returns nil if the call has no version.
func newCachedCall(e *ipc.Execute) *cachedCall {
	if e.Memo == nil {
		return nil
	}
	described, err := ipc.ParseMemoCall(bytes.Clone(e.Memo))
	if err != nil {
		return nil
	}
	return &cachedCall{described: described, note: ipc.MemoNote{Task: e.Task}}
}

// call confirms an offer, or else calls the function and describes its inputs.
func (c *cachedCall) call(ctx context.Context, function body, out *outbound) error {
	names := c.described.Inputs
	before, err := inputs.Look(names)
	if err != nil {
		c.note.Refusal = err.Error()
		return function(ctx, out)
	}
	for _, offer := range c.described.Offers {
		c.note.Changed = inputs.Changed(names, offer, before)
		if c.note.Changed == "" {
			digest := sha256.Sum256(offer)
			out.spans = append(out.spans, span{from: len(out.enc.buf), to: len(out.enc.buf) + len(digest)})
			out.enc.buf = append(out.enc.buf, digest[:]...)
			value := ipc.Value{Kind: ipc.ValueInline, Format: ipc.FormatMemo}
			out.res.Outcomes = append(out.res.Outcomes, ipc.Outcome{Value: value})
			return nil
		}
	}
	if outdated := inputs.NoteUse(names, before); outdated != "" {
		c.note.Refusal = outdated + " has changed since its worker may have read it"
		return function(ctx, out)
	}
	if err := function(ctx, out); err != nil {
		return err
	}
	after, err := inputs.Look(names)
	if err != nil {
		c.note.Refusal = err.Error()
	} else if changed := inputs.Changed(names, before, after); changed != "" {
		c.note.Refusal = changed + " has changed during the call"
	}
	c.note.Conditions = before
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
