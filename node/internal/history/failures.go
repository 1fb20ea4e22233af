package history

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Limits of one function's failure groups.
const (
	maxFailureGroups = 20
	maxFailureText   = 300 // bytes
)

// circumstances matches the prefix that only the last attempt's message has, and the host of a crash.
var circumstances = regexp.MustCompile(`^after \d+ attempts?: |on host \S+: `)

// exceptionName matches the class that begins the message of a Python exception, without its module.
var exceptionName = regexp.MustCompile(`^(?:\w+\.)*([A-Z]\w*)(?::|$)`)

// exceptionOf is the Exception of a row.
func exceptionOf(f *model.Failure) string {
	if match := exceptionName.FindStringSubmatch(f.Message); match != nil && f.Code == model.CodeApp {
		return match[1]
	}
	return ""
}

// Failures groups failures whose messages differ only in numbers, IDs and addresses.
type Failures map[string]*ipc.FailureGroup

// Add counts a group, or a single failure as a group of one. Beyond the bound the rest is
// counted together.
func (fs *Failures) Add(g *ipc.FailureGroup) {
	if *fs == nil {
		*fs = Failures{}
	}
	message := gist(circumstances.ReplaceAllString(g.Message, ""))
	key := fmt.Sprintln(g.Type, g.Retried, g.Rerun, g.CauseFuncName, message)
	have := (*fs)[key]
	if have == nil && len(*fs) >= maxFailureGroups && g.Type != ipc.OtherFailures {
		other := *g
		other.Type, other.Message, other.CauseTaskID, other.CauseFuncName = ipc.OtherFailures, "", "", ""
		fs.Add(&other)
		return
	}
	if have == nil {
		own := *g
		(*fs)[key] = &own
		return
	}
	have.Count += g.Count
	if g.First.Before(have.First) {
		have.First, have.TaskID, have.Message, have.CauseTaskID = g.First, g.TaskID, g.Message, g.CauseTaskID
	}
	if g.Last.After(have.Last) {
		have.Last = g.Last
	}
}

// List returns the groups: final failures before retried ones, original before inherited, frequent before rare.
func (fs Failures) List() []ipc.FailureGroup {
	var all []ipc.FailureGroup
	for _, g := range fs {
		all = append(all, *g)
	}
	slices.SortFunc(all, func(a, b ipc.FailureGroup) int {
		switch {
		case a.Retried && !b.Retried:
			return 1
		case b.Retried && !a.Retried:
			return -1
		}
		return cmp.Or(strings.Compare(a.CauseFuncName, b.CauseFuncName), cmp.Compare(b.Count, a.Count),
			a.First.Compare(b.First), cmp.Compare(a.Message, b.Message))
	})
	return all
}

// shorten cuts a long text without splitting a character.
func shorten(text string) string {
	if len(text) <= maxFailureText {
		return text
	}
	return strings.ToValidUTF8(text[:maxFailureText], "") + "…"
}

// gist replaces each word that has a digit with "#". Such words joined by .:+-/ become one "#", so
// all forms of an address look alike.
func gist(message string) string {
	b := make([]byte, 0, len(message))
	for i := 0; i < len(message); {
		start, digit, hex := i, false, true
		for ; i < len(message) && isWord(message[i]); i++ {
			c := message[i]
			digit = digit || '0' <= c && c <= '9'
			hex = hex && ('0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'f')
		}
		if i == start {
			b = append(b, message[i])
			i++
			continue
		}
		joint := len(b)
		for joint > 0 && strings.IndexByte(".:+-/", b[joint-1]) >= 0 {
			joint--
		}
		follows := joint > 0 && b[joint-1] == '#'
		switch {
		case follows && (digit || hex && joint < len(b) && b[joint] == ':'):
			b = b[:joint]
		case !digit:
			b = append(b, message[start:i]...)
		default:
			if k := len(b); k > 0 && (b[k-1] == '-' || b[k-1] == '+') && (k == 1 || !isWord(b[k-2])) {
				b = b[:k-1] // a sign
			}
			b = append(b, '#')
		}
	}
	return string(b)
}

func isWord(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' || c >= 0x80
}
