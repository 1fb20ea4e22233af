package raygo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/rawjson"
)

// PythonDir gives the job the Python modules in dir, for Python0 to Python5 and their generators.
// The whole folder is sent to the peers, and Python tasks run in a copy of it.
//
// The python3 on $PATH needs the package raygo. All tasks of the job, including Go tasks, then run
// on peers with the same version of Python.
func PythonDir(dir string) InitOption {
	return func(c *config) (err error) {
		c.pythonDir, err = filepath.Abs(dir)
		return err
	}
}

// PythonPackages names what a Python function needs installed, as lines of a requirements file.
// Each peer installs them once, with uv or pip. Without it the function has the packages of the
// peer's Python.
func PythonPackages(requirements ...string) Option {
	return func(s *settings) error {
		if !s.f.python {
			return fmt.Errorf("PythonPackages: %s is a Go function", s.f.name)
		}
		s.packages = &ipc.Packages{Requirements: slices.Clone(requirements)}
		return nil
	}
}

// errNoLocal is what Local gives for a Python function.
var errNoLocal = errors.New("raygo: a Python function runs in a worker only: call Remote, not Local")

// declarePython is register for a function in Python. Its signature is as ipc.FromGo says.
func declarePython(name string, yields bool, result reflect.Type, params []reflect.Type, opts []Option) *callOptions {
	f := &function{name: name, full: name, yields: yields, python: true, caller: callerLine()}
	if !strings.Contains(strings.Trim(name, "."), ".") {
		panic(fmt.Sprintf("raygo: %s: a Python function is named module.function, not %q", f.caller, name))
	}
	callsPython.Store(true)
	var types []string
	var codecs []*codec
	for _, t := range append([]reflect.Type{result}, params...) {
		if err := checkCBOR(t); err != nil {
			panic(fmt.Sprintf("raygo: %s: %s: %v", f.caller, name, err))
		}
		c := codecFor(t)
		if c.traits.links && !c.traits.deep || isLinked(t) {
			panic(fmt.Sprintf("raygo: %s: %s: %s holds a ref or a stream; Python takes their values, by RemoteArgs",
				f.caller, name, t))
		}
		element := ""
		if c.raw > 0 {
			element = fmt.Sprintf("%c%d", t.Elem().Kind().String()[0], c.raw)
		}
		types, codecs = append(types, element), append(codecs, c)
	}
	f.result, f.params, f.sig = codecs[0], codecs[1:], ipc.FromGo+strings.Join(types, ",")
	co := newCallOptions(f, opts)
	if co.err != nil {
		panic(fmt.Sprintf("raygo: %s: %s: %v", f.caller, name, co.err))
	}
	return co
}

// pythonEnv is the Env of a class that runs in Python workers.
func (co *callOptions) pythonEnv() map[string]string {
	vars := map[string]rawjson.String{}
	for name, value := range co.wire.Env {
		vars[name] = rawjson.String(value)
	}
	env := must(json.Marshal(struct {
		RawVars map[string]rawjson.String `json:"env_vars,omitempty"` // in place of Vars
		ipc.PythonEnv
	}{vars, ipc.PythonEnv{Install: co.packages}}))
	variables := map[string]string{ipc.PythonVariable: string(env)}
	if co.memo != nil {
		variables[ipc.CachedVariable] = co.f.name
	}
	return variables
}

// forPython adapts f for calls from Python. Python does not know the result's type, so a slice of
// numbers is sent as a list, not as raw memory.
func (f *function) forPython(o *model.Options) (*function, *model.Failure) {
	want := fmt.Sprint(max(1, len(f.result.parts)))
	fits := !o.Generator && o.Parts() == len(f.result.parts)
	if f.yields {
		want, fits = `"streaming"`, o.Generator
	}
	if !fits {
		return nil, model.Fail(model.CodeSetup, "call the Go function %s with num_returns=%s", f.name, want)
	}
	g := *f
	g.result = f.result.selfDescribing()
	return &g, nil
}

// selfDescribing returns a copy of c that sends slices of numbers as CBOR arrays, which Python can read
// without knowing their type. Bytes stay raw.
func (c *codec) selfDescribing() *codec {
	d := &codec{
		typ: c.typ, plan: c.plan, noCBOR: c.noCBOR, fast: c.fast, size: c.size, traits: c.traits, stream: c.stream,
	}
	if c.raw > 0 && c.typ.Elem().Kind() == reflect.Uint8 {
		d.raw = c.raw
	}
	for _, p := range c.parts {
		d.parts = append(d.parts, part{p.codec.selfDescribing(), p.offset})
	}
	return d
}

// decodePython reads what describe_for_go writes. Its paths need not be UTF-8.
func decodePython(r io.Reader) (*ipc.Python, error) {
	var raw struct {
		ipc.Python
		RawExecutable rawjson.String   `json:"executable"`
		RawPath       []rawjson.String `json:"path"`
		RawSDK        rawjson.String   `json:"sdk"`
	}
	if err := json.NewDecoder(r).Decode(&raw); err != nil {
		return nil, err
	}
	raw.Executable, raw.SDK = string(raw.RawExecutable), string(raw.RawSDK)
	for _, entry := range raw.RawPath {
		raw.Path = append(raw.Path, string(entry))
	}
	return &raw.Python, nil
}

// bundle has Python pack c.pythonDir with this executable, and describes that in c.python. The
// caller keeps the file open until the peer has answered the Hello.
func (c *config) bundle(ctx context.Context) (*os.File, error) {
	others, err := c.allBinaries()
	if err != nil {
		return nil, err
	}
	builds := map[string]string{}
	maps.Copy(builds, others)
	self, err := platform.OpenSelf()
	if err != nil {
		return nil, fmt.Errorf("open this program: %w", err)
	}
	defer self.Close()
	_, _ = self.Seek(0, io.SeekStart) // an earlier bundle may have moved a shared offset
	const selfFD = 5                  // the third of ExtraFiles
	builds[runtime.GOOS+"/"+runtime.GOARCH] = platform.FilePath(selfFD)
	env := must(json.Marshal(map[string]any{"working_dir": rawjson.String(c.pythonDir), "go": builds}))

	answer, err := namelessFile()
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	file, err := namelessFile()
	if err != nil {
		return nil, err
	}
	const script = "from raygo._program import describe_for_go; describe_for_go()"
	cmd := exec.CommandContext(ctx, "python3", "-c", script, string(env))
	cmd.ExtraFiles = []*os.File{file, answer, self}
	output, err := cmd.CombinedOutput()
	var py *ipc.Python
	if err == nil {
		py, err = decodePython(io.NewSectionReader(answer, 0, ipc.MaxInvocation))
	}
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("pack %s with the python3 on PATH, which needs the package raygo: %w\n%s",
			c.pythonDir, cmp.Or(ctx.Err(), err), bytes.TrimSpace(output))
	}
	py.Bundle, c.python = int(file.Fd()), py
	return file, nil
}

// namelessFile is a temporary file that goes when the last process closes it.
func namelessFile() (*os.File, error) {
	f, err := os.CreateTemp("", "raygo-bundle-")
	if err != nil {
		return nil, fmt.Errorf("make a file for the bundle: %w", err)
	}
	return f, os.Remove(f.Name())
}
