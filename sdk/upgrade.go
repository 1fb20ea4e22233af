package raygo

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/sdk/internal/unsaved"
)

// Upgrade restarts an actor that has a [Checkpoint] on the code of this program. The actor finishes its running
// calls and saves its state, and this build's UnmarshalBinary loads that. Other calls wait meanwhile, and none is
// lost or repeated. Upgrade returns when the new code serves them. If that cannot load the state, Upgrade fails,
// and the actor goes on with its old code.
//
// Upgrade also fails if the state is JSON, gob or CBOR, and this build does not read one of its fields. To drop
// fields on purpose, give any field of the state the tag raygo:"drop=A,B". The check may call UnmarshalBinary on
// further values, so leave effects on the process to AfterRestore.
//
// The actor keeps its name, its handles and its options, and its job's arguments, variables and working directory.
// The tasks and actors that it starts from then on run the new code too.
//
// If ctx ends first, the upgrade may still take place. A second Upgrade to the same build only waits for the first.
// One to another build replaces it.
func Upgrade[S any](ctx context.Context, a Actor[S]) error {
	if err := a.Err(); err != nil {
		return fmt.Errorf("upgrade an actor: %w", err)
	}
	defer runtime.KeepAlive(a) // The actor may end with its last handle.
	sc, err := scopeOf(ctx)
	// Repeating an upgrade is safe, so it goes on if the program has had to attach to its job again.
	for sc != nil {
		sc, err = sc.resume(ctx, upgrade(ctx, sc, a.ID(), reflect.TypeFor[S]()))
	}
	if err != nil {
		return fmt.Errorf("upgrade actor %s: %w", a.ID(), err)
	}
	return nil
}

func upgrade(ctx context.Context, sc *scope, actor string, state reflect.Type) error {
	f := constructorOf(state)
	switch {
	case state.Kind() != reflect.Pointer || !state.Implements(reflect.TypeFor[savable]()):
		return fmt.Errorf("%s cannot have checkpoints: it is no pointer with MarshalBinary and UnmarshalBinary", state)
	case f == nil:
		return fmt.Errorf("this program has no constructor of %s: register one with Actor0 to Actor5", state)
	}
	class := ipc.Class{Function: f.name, Signature: f.sig, Caller: f.caller}
	f.defaults(&class.Options)
	if sc.s.conf.inside { // A simulation has one program, which passes for a new build each time.
		class.Build = fmt.Sprint("simulated ", sc.s.welcome.Proc, sc.s.requests.Add(1))
	} else {
		archive, err := sc.s.sendBuild(ctx)
		if err != nil {
			return fmt.Errorf("send this program: %w", err)
		}
		class.Build = ownBuild()
		class.Options.Env = map[string]string{ipc.ArchivesVariable: ipc.BuildPrefix + archive}
	}
	code := &ipc.Upgrade{Class: class, Args: ipc.AppendArgs(nil, nil, nil)}
	return sc.s.query(ctx, &ipc.Query{Op: ipc.QueryUpgrade, ID: actor, Upgrade: code}, new(bool))
}

// checkUpgrade returns an error if a state has lost a field of the checkpoint that another build has saved.
func (w *worker) checkUpgrade(state savable, checkpoint []byte) error {
	t := reflect.TypeOf(state).Elem()
	reload := func(b []byte) (again []byte) {
		if other := w.loadAnother(reflect.TypeOf(state), b); other != nil {
			again, _, _ = w.marshal(other)
		}
		return again
	}
	again, _, _ := w.marshal(state) // A state that can be saved only after AfterRestore cannot be checked.
	if field := unsaved.Dropped(t, checkpoint, again, reload); field != "" {
		return fmt.Errorf(`this build does not read the saved field %s: keep it, convert it in UnmarshalBinary, or `+
			`give a field of %s the tag raygo:"drop=%[1]s"`, field, t)
	}
	if watch := w.actor.saver.watch; watch != nil && again != nil {
		return watch.Check(state, again) // Otherwise the upgrade would succeed, and every call fail.
	}
	return nil
}

// constructorOf returns a constructor of a state, or nil. Any will do, since a restore does not run it.
func constructorOf(state reflect.Type) *function {
	registry.RLock()
	defer registry.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(registry.byName)) {
		if f := registry.byName[name]; f.role == roleConstructor && f.state == state {
			return f
		}
	}
	return nil
}

// sendBuild adds this program to its job as an archive, with its builds for other platforms, and returns the CID.
func (s *attachment) sendBuild(ctx context.Context) (string, error) {
	others, err := s.conf.allBinaries()
	if err != nil {
		return "", err
	}
	file, err := os.CreateTemp("", "raygo-build-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	if err := errors.Join(packBuild(file, others), file.Close()); err != nil {
		return "", err
	}
	return sendArchive(ctx, file.Name())
}

// packBuild writes the archive that ipc.BuildPrefix describes. others has the paths of executables, by os/arch.
func packBuild(to io.Writer, others map[string]string) error {
	archive := zip.NewWriter(to)
	if err := packExecutable(archive, thisPlatform, platform.OpenSelf); err != nil {
		return err
	}
	for _, target := range slices.Sorted(maps.Keys(others)) {
		if target == thisPlatform {
			continue
		}
		open := func() (*os.File, error) { return os.Open(others[target]) }
		if err := packExecutable(archive, target, open); err != nil {
			return err
		}
	}
	return errors.Join(archive.SetComment(ipc.ArchiveMark), archive.Close())
}

func packExecutable(archive *zip.Writer, target string, open func() (*os.File, error)) error {
	executable, err := open()
	if err != nil {
		return err
	}
	defer executable.Close()
	header := &zip.FileHeader{Name: "go/" + strings.ReplaceAll(target, "/", "-")}
	header.SetMode(0o755)
	entry, err := archive.CreateHeader(header)
	if err != nil {
		return err
	}
	_, err = io.Copy(entry, executable)
	return err
}

// inheritBuild has the tasks and actors that upgraded code starts run that code too, and not the job's program.
func (s *attachment) inheritBuild(o *model.Options) {
	if s.worker == nil || o.Method != nil || o.Request != nil {
		return
	}
	build := ipc.BuildIn(os.Getenv(ipc.ArchivesVariable))
	if build == "" {
		return
	}
	env := map[string]string{}
	maps.Copy(env, o.Env)
	env[ipc.ArchivesVariable] = strings.TrimSpace(env[ipc.ArchivesVariable] + " " + ipc.BuildPrefix + build)
	o.Env = env
}
