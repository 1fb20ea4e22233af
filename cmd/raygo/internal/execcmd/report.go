package execcmd

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/shell"
	"github.com/raygo/raygo/internal/ipc"
)

// execRow is the result of one command as it appears in JSON and YAML. Text in these formats is
// Unicode, so the fields that end in Base64 repeat a text if it is not valid UTF-8.
type execRow struct {
	// Input is the values of Inputs, joined by spaces.
	Input    string  `json:"input"`
	PeerID   string  `json:"peer_id"`
	ExitCode int     `json:"exit_code"`
	Seconds  float64 `json:"seconds"`
	Tries    int     `json:"tries"`
	Stdout   string  `json:"stdout"`
	Stderr   string  `json:"stderr"`
	// Cut says that output was dropped because of --max-output.
	Cut   bool   `json:"output_cut"`
	Error string `json:"error"`
	// Seq is the position of the input, counted from 1.
	Seq    int      `json:"seq"`
	Inputs []string `json:"inputs"`
	// Files are the paths of the files that were copied back.
	Files        []string `json:"files"`
	InputBase64  string   `json:"input_base64,omitempty"`
	StdoutBase64 string   `json:"stdout_base64,omitempty"`
	StderrBase64 string   `json:"stderr_base64,omitempty"`
}

func base64IfBinary(text string) string {
	if utf8.ValidString(text) {
		return ""
	}
	return base64.StdEncoding.EncodeToString([]byte(text))
}

// errOutputClosed means that nobody reads the output any more, as after "| head".
var errOutputClosed = errors.New("the output was closed")

// outputError wraps an error from writing the output. A broken pipe becomes errOutputClosed.
func outputError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EPIPE):
		return errOutputClosed
	}
	return fmt.Errorf("write the output: %w", err)
}

// execReport prints the results of raygo exec.
type execReport struct {
	show.Printer
	// tag says that each line of a command's output begins with its input and a tab.
	tag bool

	// rows collects the results for JSON and YAML, which end prints as one document.
	rows []execRow
	// total counts all commands so far, halted those that --halt cancelled, and failed the others
	// that did not succeed.
	total, failed, halted int
	// hint is the advice for the first failed command that has any. end prints it.
	hint string
}

func (e *execReport) note(text string) { fmt.Fprintf(e.Notes, "raygo: %s\n", text) }

// command prints the line of a command for --dry-run.
func (e *execReport) command(line string) error {
	_, err := fmt.Fprintln(e.Out, line)
	return outputError(err)
}

// add counts the result of a command, and prints its output or keeps it in rows.
func (e *execReport) add(r *shell.Result) error {
	e.total++
	switch {
	case errors.Is(r.Fault, shell.ErrHalted):
		e.halted++
	case !r.OK():
		e.failed++
		e.hint = cmp.Or(e.hint, r.Hint())
	}
	input, why, notes := strings.Join(r.Input, " "), reason(r), r.Notes
	if r.Orphans && !r.TimedOut {
		notes = append(notes, "it left processes in the background, whose work is lost; end it with 'wait'")
	}
	var err error
	if e.Format == show.Table {
		err = errors.Join(r.CopyOut(e.tagged(e.Out, input)), r.CopyErr(e.tagged(e.Notes, input)))
		if why != "" {
			notes = append(notes, strings.Split(why, "\n")...)
		}
	} else {
		var out, errOut strings.Builder
		err = errors.Join(r.CopyOut(&out), r.CopyErr(&errOut))
		e.rows = append(e.rows, execRow{
			Input: input, PeerID: r.Peer, ExitCode: r.Code, Seconds: r.Took.Seconds(), Tries: r.Tries,
			Stdout: out.String(), Stderr: errOut.String(), Cut: r.Cutoff, Error: why,
			Seq: r.Seq, Inputs: r.Input, Files: append([]string{}, r.Files...), InputBase64: base64IfBinary(input),
			StdoutBase64: base64IfBinary(out.String()), StderrBase64: base64IfBinary(errOut.String()),
		})
	}
	for _, note := range notes {
		e.note(input + ": " + note)
	}
	return outputError(err)
}

// end prints the collected rows and the hint. It returns err, which is the error of the run itself,
// or else an error that counts the failed commands.
func (e *execReport) end(err error) error {
	if e.Format != show.Table && (err == nil || e.total > 0) {
		all := ipc.Rows[execRow]{
			Rows: append([]execRow{}, e.rows...), Total: e.total, Peers: ipc.Asked{Asked: 1, Answered: 1},
		}
		err = errors.Join(err, outputError(e.Value(all, nil)))
	}
	if e.hint != "" {
		e.note(e.hint)
	}
	switch {
	case err != nil:
		return err
	case e.halted > 0:
		return fmt.Errorf("%s of %s failed; %s were cancelled as a result",
			show.Count(e.failed), show.Many(e.total, "commands"), show.Count(e.halted))
	case e.failed > 0:
		return fmt.Errorf("%s of %s failed", show.Count(e.failed), show.Many(e.total, "commands"))
	}
	return nil
}

// reason describes what went wrong with a command, if anything.
func reason(r *shell.Result) string {
	var parts []string
	if r.Code != 0 && !r.TimedOut {
		parts = append(parts, fmt.Sprintf("exit code %d on peer %s", r.Code, r.Peer))
		if r.Why != "" {
			parts = append(parts, r.Why)
		}
	}
	if r.Fault != nil {
		parts = append(parts, r.Fault.Error())
	}
	if r.Cutoff {
		parts = append(parts, "its output was cut off (--max-output)")
	}
	return strings.Join(parts, ": ")
}

// tagged returns a writer to w that puts input before each line if --tag is set.
func (e *execReport) tagged(w io.Writer, input string) io.Writer {
	if !e.tag {
		return w
	}
	return &tagWriter{w: w, tag: input + "\t"}
}

// tagWriter begins each line with a tag.
type tagWriter struct {
	w   io.Writer
	tag string
	// inLine says that the last write ended inside a line, so the next begins without a tag.
	inLine bool
}

func (t *tagWriter) Write(b []byte) (int, error) {
	var out []byte
	for line := range bytes.Lines(b) {
		if !t.inLine {
			out = append(out, t.tag...)
		}
		out, t.inLine = append(out, line...), line[len(line)-1] != '\n'
	}
	_, err := t.w.Write(out)
	return len(b), err
}
