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

// This file implements the program's side of raygo submit. The program of a submitted job is called its script, and
// ipc.ScriptName documents the protocol. The same binary runs three times, and environment variables select its role:
//
//  1. The submitter (ipc.SubmitVariable) runs on the user's machine. Instead of running the driver, it creates a
//     detached job with the single task runScript, and exits (submitIfAsked).
//  2. That task's worker (ipc.ScriptVariable) runs on the cluster. It unpacks the program's folder, and replaces
//     itself with the program by exec (runScript).
//  3. The program (ipc.ScriptSocketVariable) then runs as a driver, which joins the existing job (joinSubmitted).
//
// Invariant: runScript is in the function registry only in the worker of step 2. A driver can join or attach to a job
// only if it has the job's functions, so the submitter must report the same functions as any other run of the program.

// The worker of step 2 starts serving before main, so that main runs only once on the cluster, in step 3.
func init() {
	if os.Getenv(WorkerEnv) != "" && isScript() {
		Func1(runScript)
		ServeIfWorker()
	}
}

// isScript reports whether this worker was started to run the script.
func isScript() bool { return os.Getenv(ipc.ScriptVariable) != "" }

// submitted reports whether this process is a submitted program, or descends from one.
func submitted() bool { return os.Getenv(ipc.ScriptSocketVariable) != "" }

// submitIfAsked submits the program and exits, if raygo submit has started it.
func submitIfAsked(opts []InitOption) {
	idFile := os.Getenv(ipc.SubmitVariable)
	if idFile == "" {
		return
	}
	if err := submit(context.Background(), idFile, opts); err != nil {
		complain(err)
		os.Exit(1)
	}
	os.Exit(0)
}

// scriptSettings decodes the settings that raygo submit has passed in the environment.
func scriptSettings() (*ipc.Script, error) {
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

// submit creates the job, writes its ID to the file idFile, and waits until the job no longer depends on this machine.
func submit(ctx context.Context, idFile string, opts []InitOption) error {
	script, err := scriptSettings()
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
	if conf.workingDir != "" {                          // it replaces the folder
		folder = ipc.Folder{Command: folder.Command}
		packed = ipc.Marshal(&folder)
	}
	conf.detached, conf.logToDriver, conf.script = true, false, script
	task := scriptTask(script)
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
	_ = ref.ID() // ID makes the job keep the result, which tells a later owner that the program has ended.
	return errors.Join(os.WriteFile(idFile, []byte(s.JobID()), 0o600), s.Close())
}

// scriptTask returns the task that runs the script. Func1 registers every function that it is given, so the entry is
// removed again, to maintain this file's invariant.
func scriptTask(script *ipc.Script) *Task1[[]byte, bool] {
	task := Func1(runScript, Name(ipc.ScriptName), NumCPUs(0), MaxRetries(script.Restarts), MaxCalls(1),
		Env(map[string]string{ipc.ScriptVariable: ipc.ScriptExecs}))
	registry.Lock()
	defer registry.Unlock()
	delete(registry.byName, task.options.f.name)
	return task
}

// runScript replaces its worker process with the program, so it returns only on an error. packed is an ipc.Folder.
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
	return false, fmt.Errorf("%s: %w", ipc.ScriptExited(exitNotFound), err)
}

// exitNotFound is the exit code that shells use for a command which they cannot find.
const exitNotFound = 127

// execute replaces this process with command, or with this program if command is empty.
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

// fileClockTick exceeds the resolution of the kernel's file timestamps.
const fileClockTick = 20 * time.Millisecond

// markFolder writes the ipc.ScriptMarker, unless an earlier attempt has. Package jobdir may compare the marker's change
// time with that of other files, and takes those that are strictly older for inputs rather than results. So markFolder
// first waits for the file clock to advance past the files that were just unpacked.
func markFolder(jobDir, folder string) error {
	marker := filepath.Join(jobDir, ipc.ScriptMarker)
	if have, _ := os.ReadFile(marker); string(have) == folder {
		return nil
	}
	time.Sleep(fileClockTick)
	return os.WriteFile(marker, []byte(folder), 0o600)
}

// joinSubmitted is Init in a submitted program: it connects to the job's socket, whatever address was configured.
// Cancelling the job sends SIGTERM, which ends the returned context.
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
