package raygo

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/platform"
)

// A program that raygo submit starts does not run its driver. It begins a detached job with one task, and
// exits. That task executes the program again, on the cluster. ipc.ScriptName has the protocol.

// The task's worker serves before main, so that none of the program's code runs twice there.
func init() {
	if os.Getenv(WorkerEnv) != "" && isScript() {
		Func1(runScript)
		ServeIfWorker()
	}
}

// isScript reports whether this worker is the script's.
func isScript() bool { return os.Getenv(ipc.ScriptVariable) != "" }

// submitted reports whether this process is a submitted program, or descends from one.
func submitted() bool { return os.Getenv(ipc.ScriptSocketVariable) != "" }

// submitIfAsked submits the program and exits, if raygo submit has started it.
func submitIfAsked(opts []InitOption) {
	answer := os.Getenv(ipc.SubmitVariable)
	if answer == "" {
		return
	}
	if err := submit(context.Background(), answer, opts); err != nil {
		complain(err)
		os.Exit(1)
	}
	os.Exit(0)
}

// askedScript reads what raygo submit asks for.
func askedScript() (*ipc.Script, error) {
	script := &ipc.Script{}
	encoded, err := hex.DecodeString(os.Getenv(ipc.SettingsVariable))
	if err == nil {
		err = ipc.Unmarshal(encoded, script)
	}
	if err != nil {
		return nil, fmt.Errorf("$%s: %w", ipc.SettingsVariable, err)
	}
	return script, nil
}

// submit begins the job, writes its ID to the file answer, and waits until it can do without this machine.
func submit(ctx context.Context, answer string, opts []InitOption) error {
	script, err := askedScript()
	if err != nil {
		return err
	}
	var folder ipc.Folder
	packed, err := os.ReadFile(os.Getenv(ipc.FolderVariable))
	if err == nil {
		err = ipc.Unmarshal(packed, &folder)
	}
	if err != nil {
		return fmt.Errorf("$%s: %w", ipc.FolderVariable, err)
	}
	conf, err := newConfig(opts)
	if err != nil {
		return err
	}
	if conf.attach != "" {
		return errors.New("a submitted program has a job of its own, and cannot use Attach")
	}
	conf.address, conf.dialer, conf.conn = "", nil, nil // raygo submit has chosen the peer
	if conf.workingDir != "" {                          // it takes the folder's place
		folder = ipc.Folder{Command: folder.Command}
		packed = ipc.Marshal(&folder)
	}
	conf.detached, conf.logToDriver, conf.script = true, false, script
	task := Func1(runScript, Name(ipc.ScriptName), NumCPUs(0), MaxRetries(script.Restarts), MaxCalls(1),
		Env(map[string]string{ipc.ScriptVariable: ipc.ScriptExecs}))
	registry.Lock()
	delete(registry.byName, task.options.f.name) // a program that attaches must have the job's functions
	registry.Unlock()
	s, err := openSession(ctx, conf)
	if err != nil {
		return err
	}
	if folder.Archive != "" {
		name, err := sendArchive(WithSession(ctx, s), folder.Archive)
		if err != nil {
			return errors.Join(fmt.Errorf("upload the program's folder: %w", err), s.EndJob(ctx))
		}
		task = task.Options(Env(map[string]string{ipc.ScriptVariable: ipc.ScriptExecs, ipc.ArchivesVariable: name}))
	}
	ref := task.Remote(WithSession(ctx, s), packed)
	_ = ref.ID() // the job keeps the result, by which a later owner knows that the program has ended
	return errors.Join(os.WriteFile(answer, []byte(s.JobID()), 0o600), s.Close())
}

// runScript is the task. It replaces its worker with the program.
func runScript(ctx context.Context, packed []byte) (bool, error) {
	var folder ipc.Folder
	if err := ipc.Unmarshal(packed, &folder); err != nil {
		return false, err
	}
	if err := enterFolder(ctx, &folder); err != nil {
		return false, fmt.Errorf("unpack the program's folder: %w", err)
	}
	socket := os.Getenv(ipc.ScriptSocketVariable)
	dir, err := syscall.Getwd()
	if err == nil {
		err = errors.Join(markFolder(filepath.Dir(socket), dir), os.Unsetenv(ipc.ScriptVariable), os.Setenv("PWD", dir),
			os.Setenv(ipc.ScriptTaskVariable, Info(ctx).TaskID), os.Setenv("RAYGO_ADDRESS", "unix://"+socket),
			os.Setenv(PlaceEnv, "told"))
	}
	if err != nil {
		return false, fmt.Errorf("prepare the program's start: %w", err)
	}
	err = execute(folder.Command)
	complain(err)
	return false, fmt.Errorf("%s: %w", ipc.ScriptExited(notExecuted), err)
}

// notExecuted is the exit code that shells give a command which they cannot find.
const notExecuted = 127

// execute replaces this process with a command, or without one with this program.
func execute(command []string) error {
	if len(command) == 0 {
		return syscall.Exec(platform.Self(), os.Args, os.Environ())
	}
	path, err := exec.LookPath(command[0])
	if err != nil {
		return err
	}
	err = syscall.Exec(path, command, os.Environ())
	if errors.Is(err, syscall.ENOEXEC) { // a script without #!, which shells run too
		err = syscall.Exec("/bin/sh", append([]string{"sh", path}, command[1:]...), os.Environ())
	}
	return fmt.Errorf("execute %s: %w", command[0], err)
}

// fileClockTick is more than the step of the clock by which files get their times.
const fileClockTick = 20 * time.Millisecond

// markFolder writes the ipc.ScriptMarker, unless an earlier attempt has.
func markFolder(jobDir, folder string) error {
	marker := filepath.Join(jobDir, ipc.ScriptMarker)
	if have, _ := os.ReadFile(marker); string(have) == folder {
		return nil
	}
	time.Sleep(fileClockTick)
	return os.WriteFile(marker, []byte(folder), 0o600)
}

// joinSubmitted is Init in a submitted program, whose peer is chosen already. A cancel ends its context.
func joinSubmitted(ctx context.Context, conf config) (context.Context, *Session, error) {
	conf.address, conf.dialer, conf.conn = "unix://"+os.Getenv(ipc.ScriptSocketVariable), nil, nil
	s, err := openSession(ctx, conf)
	if err != nil {
		return nil, nil, err
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	context.AfterFunc(s.ctx, stop)
	return WithSession(ctx, s), s, nil
}

// sendScriptsStack answers raygo stack for a submitted program.
func (s *attachment) sendScriptsStack() error {
	all := make([]byte, maxStacks)
	text := strings.ToValidUTF8(string(all[:runtime.Stack(all, true)]), "?")
	stack := &ipc.Stack{Task: os.Getenv(ipc.ScriptTaskVariable), Text: text}
	return s.out.now(ipc.AppendBody(nil, ipc.TypeStack, stack))
}
