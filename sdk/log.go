package raygo

import (
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
)

// logMutex keeps this package's messages on stderr from interleaving. It also guards statusLine,
// the progress bar in the terminal's last line, which is "" while none is shown.
var (
	logMutex   sync.Mutex
	statusLine string
)

const eraseLine = "\r\x1b[K"

// writeStderr writes whole lines, above the progress bar if there is one.
func writeStderr(lines string) {
	logMutex.Lock()
	defer logMutex.Unlock()
	if statusLine != "" {
		lines = eraseLine + lines + statusLine
	}
	_, _ = os.Stderr.WriteString(lines)
}

func setStatusLine(line string) {
	logMutex.Lock()
	defer logMutex.Unlock()
	if line != statusLine {
		statusLine = line
		_, _ = os.Stderr.WriteString(eraseLine + line)
	}
}

// printLog writes lines of tasks' output, or of the peer itself, to stderr.
func printLog(l *ipc.Log) {
	var b strings.Builder
	prefix := fmt.Sprintf("(%s pid=%d peer=%s) ", shortFunction(l.Function), l.PID, shortPeer(l.Peer))
	switch {
	case l.Hint && os.Getenv(HintsEnv) == "off":
		return
	case l.Hint:
		prefix = hintPrefix
	case l.Warning || l.Function == "":
		prefix = fmt.Sprintf("(raygo peer=%s) ", shortPeer(l.Peer))
	}
	for _, line := range l.Lines {
		if record, ok := withOrigin(line, l); ok && l.PID != 0 {
			b.WriteString(record)
		} else {
			b.WriteString(prefix + line)
		}
		b.WriteByte('\n')
	}
	writeStderr(b.String())
}

// say tells the user something about the session itself.
func say(format string, args ...any) {
	writeStderr(fmt.Sprintf("(raygo) "+format+"\n", args...))
}

// shortFunction is a function's name without its package.
func shortFunction(name string) string {
	if i := strings.LastIndexByte(name, '.'); i >= 0 && i+1 < len(name) {
		return name[i+1:]
	}
	return name
}

// shortPeer is the end of a peer ID, which is where they differ.
func shortPeer(id string) string {
	if len(id) > 8 {
		return id[len(id)-8:]
	}
	return id
}
