package raygo

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
)

// Workers run the program's own setup of log/slog, so a task's record reaches the driver as a line that is formatted
// already. A prefix would break that format. The line gets attributes instead.

// textRecord matches the beginning of a line from slog's TextHandler, or from its default handler.
var textRecord = regexp.MustCompile(
	`^(?:(?:time=\S+ )?level=\S+ (?:source=.+? )?msg=|\d{4}/\d\d/\d\d [\d:.]+ (?:DEBUG|INFO|WARN|ERROR)(?:[+-]\d+)? )`)

// withOrigin adds the task, the function and the host to a line that is a record of slog. It reports false for any
// other line. An attribute that the record has already is left as it is.
func withOrigin(line string, l *ipc.Log) (record string, ok bool) {
	isJSON := isJSONRecord(line)
	if !isJSON && !textRecord.MatchString(line) {
		return "", false
	}
	var added strings.Builder
	for _, attr := range [...]struct{ key, value string }{
		{"task", l.Task}, {"function", shortFunction(l.Function)}, {"host", l.Host},
	} {
		key, value := " "+attr.key+"=", textValue(attr.value)
		if isJSON {
			quoted, _ := json.Marshal(attr.value) // A string cannot fail.
			key, value = `,"`+attr.key+`":`, string(quoted)
		}
		if attr.value != "" && !strings.Contains(line, key) {
			added.WriteString(key + value)
		}
	}
	if isJSON {
		return strings.TrimSuffix(line, "}") + added.String() + "}", true
	}
	return line + added.String(), true
}

// isJSONRecord reports whether a line is a JSON object with one of slog's keys. Programs often rename some of those.
func isJSONRecord(line string) bool {
	hasKey := strings.HasPrefix(line, `{"time":`) || strings.Contains(line, `"level":`) ||
		strings.Contains(line, `"msg":`)
	return hasKey && strings.HasPrefix(line, "{") && strings.HasSuffix(line, "}") && json.Valid([]byte(line))
}

// textValue quotes a value if a reader of key=value pairs would misread it.
func textValue(value string) string {
	if quoted := strconv.Quote(value); strings.ContainsAny(value, " =") || len(quoted) > len(value)+2 {
		return quoted
	}
	return value
}
