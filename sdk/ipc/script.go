package ipc

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	raygo "github.com/raygo/raygo"
)

// ScriptName is the name of the task that runs the program of a submitted job. It has no parent, and
// the job ends when it does.
const ScriptName = "raygo.script"

// Script says that a detached job is a submitted one.
type Script struct {
	// Restarts is how often the program starts again when its process or its machine is lost.
	Restarts int `cbor:"1,keyasint,omitempty"`
}

// Variables by which raygo submit has a program submit itself instead of running.
const (
	// SubmitVariable names the file into which the program writes the ID of its job.
	SubmitVariable = "RAYGO_SUBMIT"
	// RestartsVariable has Script.Restarts.
	RestartsVariable = "RAYGO_SUBMIT_RESTARTS"
	// FolderVariable names the file that has the Folder of a Go program.
	FolderVariable = "RAYGO_SUBMIT_FOLDER"
)

// Folder is the files that travel with a submitted Go program, as the argument of its task.
type Folder struct {
	Files []File `cbor:"1,keyasint,omitempty"`
}

// File is one file of a Folder.
type File struct {
	Name       string `cbor:"1,keyasint"` // relative to the folder
	Executable bool   `cbor:"2,keyasint,omitempty"`
	Content    []byte `cbor:"3,keyasint,omitempty"`
}

// ScriptExited is how the failure of the task ScriptName tells an exit code. It is text, because peers
// of every release pass that on and list it. raygo/_worker/_submitted.py writes the same.
func ScriptExited(code int) string { return fmt.Sprintf("the program ended with exit code %d", code) }

var scriptExited = regexp.MustCompile(`the program ended with exit code (\d{1,3})\b.*`)

// ScriptEnd says how a job ends whose task ScriptName has ended with a failure, or with nil. The exit
// code is nil if the program did not end by itself.
func ScriptEnd(f *raygo.Failure) (end Goodbye, exitCode *int) {
	if f == nil {
		return Goodbye{State: JobFinished}, new(int)
	}
	if f.Code == raygo.CodeCancelled {
		return Goodbye{State: JobStopped, Reason: "its program was cancelled"}, nil
	}
	reason := "its program did not run to its end: " + f.Message
	if found := scriptExited.FindStringSubmatch(f.Message); found != nil && f.Code == raygo.CodeApp {
		code, _ := strconv.Atoi(found[1]) // it has three digits at most
		reason, exitCode = found[0], &code
	}
	return Goodbye{State: JobFailed, Reason: strings.ToValidUTF8(reason[:min(len(reason), MaxReason)], "")}, exitCode
}
