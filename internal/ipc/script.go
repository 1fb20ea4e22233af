package ipc

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// ScriptName is the name of the task that runs the program of a submitted job. It has no parent, and
// the job ends when it does.
//
// Its class sets ScriptVariable, so its worker runs nothing else. The task writes the ScriptMarker, and
// then executes the program in the worker's place. The peer takes the exit code for the task's result.
// The program and its children are ordinary drivers at the socket of ScriptSocketVariable, where the peer
// joins them to the job.
const ScriptName = "raygo.script"

// CommandName is the name of the task that runs a command of raygo exec. All that its worker starts ends with
// that worker, also outside its process group.
const CommandName = "exec"

// JobSocketVariable gives every worker the path of its job's socket. A driver that a task has started joins the job
// there, as one of a submitted program does.
const JobSocketVariable = "RAYGO_JOB_SOCKET"

// What a script's worker and its peer tell each other.
const (
	// ScriptVariable is ScriptExecs. The SDK of 0.2.0, whose program runs inside the worker, has another value.
	ScriptVariable = "RAYGO_SCRIPT"
	ScriptExecs    = "exec"
	// ScriptSocketVariable has the path of the script's socket.
	ScriptSocketVariable = "RAYGO_SCRIPT_SOCKET"
	// ScriptTaskVariable tells the program the ID of its task.
	ScriptTaskVariable = "RAYGO_SCRIPT_TASK"
	// ScriptMarker is a file, relative to the socket's directory, that has the path of the program's folder.
	ScriptMarker = "tmp/.raygo-script"
)

// Limits of a Script.
const (
	DefaultStopTimeout = 10 * time.Second
	MaxStopTimeout     = time.Hour
	MaxScript          = 12 << 10 // bytes in CBOR
)

// Script says that a detached job is a submitted one.
type Script struct {
	// Restarts is how often the program starts again when its process or its machine is lost.
	Restarts int `cbor:"1,keyasint,omitempty"`
	// StopTimeout is how long it may run after a cancel; 0 means DefaultStopTimeout.
	StopTimeout time.Duration `cbor:"2,keyasint,omitempty"`

	// Name, Command and Metadata only describe the job in lists.
	Name     string            `cbor:"3,keyasint,omitempty"`
	Command  []string          `cbor:"4,keyasint,omitempty"`
	Metadata map[string]string `cbor:"5,keyasint,omitempty"`

	// The peer makes the options of the task from these.
	CPU      model.Quantity            `cbor:"6,keyasint,omitempty"`
	GPU      model.Quantity            `cbor:"7,keyasint,omitempty"`
	Memory   int64                     `cbor:"8,keyasint,omitempty"`
	Custom   map[string]model.Quantity `cbor:"9,keyasint,omitempty"`
	Selector string                    `cbor:"10,keyasint,omitempty"`
	// Elsewhere says that the program must not run at the peer that takes the submission. It waits
	// for another.
	Elsewhere bool `cbor:"11,keyasint,omitempty"`
	// AnyCommand says that the program is an arbitrary command, and neither a script nor a Go
	// package.
	AnyCommand bool `cbor:"12,keyasint,omitempty"`
	// Priority ranks the job among those of its user. The higher gets free resources first.
	Priority int `cbor:"30,keyasint,omitempty"`
	// TimeLimit is how long the program may run, each time that it starts. 0 means no limit.
	TimeLimit time.Duration `cbor:"31,keyasint,omitempty"`
	// LeftBehind has the files that raygo submit itself has not sent.
	LeftBehind []LeftBehind `cbor:"20,keyasint,omitempty"`
}

// Check reports an error if a Script is beyond its limits.
func (s *Script) Check() error {
	if n := len(Marshal(s)); n > MaxScript {
		return fmt.Errorf("the job's name, command and metadata have %d bytes, and the limit is %d", n, MaxScript)
	}
	o := model.Options{CPU: s.CPU, GPU: s.GPU, Memory: s.Memory, Custom: s.Custom}
	if !o.InRange() || len(s.Custom) > model.MaxCustom {
		return fmt.Errorf("the program asks for a negative amount, or for over %d custom resources", model.MaxCustom)
	}
	return nil
}

// Variables by which raygo submit has a program submit itself instead of running.
const (
	// SubmitVariable names the file into which the program writes the ID of its job.
	SubmitVariable = "RAYGO_SUBMIT"
	// SettingsVariable has the Script, as CBOR in hexadecimal.
	SettingsVariable = "RAYGO_SUBMIT_SETTINGS"
	// RestartsVariable has Script.Restarts. Without it, a program up to 0.7.0 would end before it is told to rebuild.
	RestartsVariable = "RAYGO_SUBMIT_RESTARTS"
	// FolderVariable names the file that has the Folder of a Go program.
	FolderVariable = "RAYGO_SUBMIT_FOLDER"
)

// Folder is the files that travel with a submitted Go program, as the argument of its task.
type Folder struct {
	Files []File `cbor:"1,keyasint,omitempty"`
	// Command runs in the program's place, if it is set.
	Command []string `cbor:"2,keyasint,omitempty"`
	// Dirs are its directories, also the empty ones.
	Dirs []string `cbor:"3,keyasint,omitempty"`
	// Archive, if set, is the path of an archive on the submitter's machine, which takes the place of Files and Dirs.
	Archive string `cbor:"4,keyasint,omitempty"`
}

// File is one file of a Folder.
type File struct {
	Name       string `cbor:"1,keyasint"` // relative to the folder
	Executable bool   `cbor:"2,keyasint,omitempty"`
	Content    []byte `cbor:"3,keyasint,omitempty"`
}

// ScriptExited is how the failure of the task ScriptName tells an exit code. It is text, because peers
// of every release pass that on and list it.
func ScriptExited(code int) string { return fmt.Sprintf("the program ended with exit code %d", code) }

var scriptExited = regexp.MustCompile(`the program ended with exit code (\d{1,3})\b.*`)

// ScriptEnd says how a job ends whose task ScriptName has ended with a failure, or with nil. The exit
// code is nil if the program did not end by itself.
func ScriptEnd(f *model.Failure) (end Goodbye, exitCode *int) {
	if f == nil {
		return Goodbye{State: JobFinished}, new(int)
	}
	if f.Code == model.CodeCancelled {
		return Goodbye{State: JobStopped, Reason: "its program was cancelled"}, nil
	}
	reason := "its program did not run to its end: " + f.Message
	if found := scriptExited.FindStringSubmatch(f.Message); found != nil && f.Code == model.CodeApp {
		code, _ := strconv.Atoi(found[1]) // it has three digits at most
		reason, exitCode = found[0], &code
	}
	return Goodbye{State: JobFailed, Reason: strings.ToValidUTF8(reason[:min(len(reason), MaxReason)], "")}, exitCode
}
