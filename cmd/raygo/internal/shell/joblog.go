package shell

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Resume says which commands of an earlier job log are skipped.
type Resume int

// The ways to begin with a job log.
const (
	// ResumeNone skips no command, and empties the log.
	ResumeNone Resume = iota
	// ResumeAppend skips no command, but keeps the log's lines.
	ResumeAppend
	// ResumeLogged skips all commands that the log lists.
	ResumeLogged
	// ResumeFailed skips the commands that succeeded, so that those that failed run again.
	ResumeFailed
)

const jobLogHeader = "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand"

// JobLog lists the commands that have ended, in the format of GNU parallel's --joblog.
//
// GNU parallel resumes by a command's number, and so skips the wrong ones if the list of inputs has
// changed. A JobLog goes by the command's text, and refuses to resume a log of another command.
type JobLog struct {
	file *os.File
	// commands counts how many more times each command is to be skipped, by its text.
	commands map[string]int
}

// logEntry identifies a command in a log.
type logEntry struct {
	seq     int
	command string
}

// OpenJobLog opens or creates the log of a run of t.
func OpenJobLog(path string, resume Resume, t *Template) (_ *JobLog, err error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return nil, fmt.Errorf("open the job log: %w", err)
	}
	l := &JobLog{file: file, commands: map[string]int{}}
	if err := l.begin(resume, t.shape()); err != nil {
		return nil, errors.Join(fmt.Errorf("job log %s: %w", path, err), file.Close())
	}
	return l, nil
}

// begin locks the log, finds the commands to skip, and leaves the file ready for new lines. shape matches the commands
// of this run.
func (l *JobLog) begin(resume Resume, shape *regexp.Regexp) error {
	info, err := l.file.Stat()
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // such as /dev/stderr
		_, err := fmt.Fprintln(l.file, jobLogHeader)
		return err
	}
	if errors.Is(unix.Flock(int(l.file.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) {
		return errors.New("another raygo exec is writing to it")
	}
	saved, err := os.ReadFile(l.file.Name())
	if err != nil {
		return err
	}
	text, err := io.ReadAll(&withoutBOM{r: bufio.NewReader(bytes.NewReader(saved))})
	if err != nil {
		return err
	}
	lines, succeeded, err := parseJobLog(string(text))
	if err != nil {
		return err
	}
	if resume == ResumeNone {
		lines, succeeded = nil, nil
	}
	for e, ok := range succeeded {
		switch {
		case resume == ResumeAppend, resume == ResumeFailed && !ok:
		case shape.MatchString(unquoted(e.command)):
			l.commands[e.command]++
		default:
			return errors.New("it lists another command, so it cannot say which inputs are done: " +
				"resume with the earlier command, or name a new job log")
		}
	}
	// New lines must follow whole lines in the same encoding.
	clean := []byte(strings.Join(append([]string{jobLogHeader}, lines...), "\n") + "\n")
	if !bytes.HasPrefix(saved, clean) {
		saved = nil
	}
	if err := l.file.Truncate(int64(min(len(saved), len(clean)))); err != nil || saved != nil {
		return err
	}
	_, err = l.file.Write(clean)
	return err
}

var (
	lineEnd = regexp.MustCompile(`\r\n?|\n`)
	// logLine matches a line of a log up to its command. Its groups are Seq, Exitval and Signal.
	logLine = regexp.MustCompile(`^ *([0-9]{1,15})\t(?:[^\t]*\t){5} *(-?[0-9]+)\t *([0-9]+)\t`)
)

// parseJobLog returns the lines about commands, and whether the last run of each succeeded.
func parseJobLog(text string) (lines []string, succeeded map[logEntry]bool, err error) {
	succeeded = map[logEntry]bool{}
	all := lineEnd.Split(text, -1)
	for i, line := range all {
		fields := logLine.FindStringSubmatch(line)
		switch {
		case fields != nil:
			seq, _ := strconv.Atoi(fields[1]) // the pattern admits only numbers
			succeeded[logEntry{seq, line[len(fields[0]):]}] = fields[2] == "0" && fields[3] == "0"
			lines = append(lines, line)
		case strings.TrimSpace(line) == "", strings.TrimSpace(line) == jobLogHeader:
		case i == len(all)-1 && strings.HasPrefix(text, jobLogHeader): // its writer was killed
		default:
			return nil, nil, fmt.Errorf("line %d does not have the nine tab-separated fields of a job log: "+
				"fix or delete the file, or name another", i+1)
		}
	}
	return lines, succeeded, nil
}

// skips reports whether the log says to skip a command. It must be called only once for each
// command, because it uses up the matching line. A nil log skips nothing.
func (l *JobLog) skips(command string) bool {
	command = oneLine(command)
	if l == nil || l.commands[command] == 0 {
		return false
	}
	l.commands[command]--
	return true
}

// oneLine escapes the line ends in a command, as the log stores it.
func oneLine(command string) string {
	return strings.NewReplacer("\n", `\n`, "\r", `\r`).Replace(command)
}

// add appends the line of a command.
func (l *JobLog) add(r *Result) error {
	host, code := r.Peer, r.Code
	if host == "" {
		host = ":"
	}
	switch {
	case r.Fault != nil:
		code = -1
	case r.Signal != 0:
		code = 0
	}
	_, err := fmt.Fprintf(l.file, "%d\t%s\t%.3f\t%10.3f\t%d\t%d\t%d\t%d\t%s\n", r.Seq, host,
		float64(r.Began.UnixMilli())/1000, r.Took.Seconds(), r.sent, r.received.size, code, r.Signal,
		oneLine(r.Command))
	if err != nil {
		return fmt.Errorf("write the job log: %w", err)
	}
	return nil
}

// Close closes the file.
func (l *JobLog) Close() error { return l.file.Close() }
