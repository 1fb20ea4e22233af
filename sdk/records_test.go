package raygo

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
)

func TestARecordOfSlogKeepsItsFormatAndGetsItsOrigin(t *testing.T) {
	origin := &ipc.Log{Task: "a1", Function: "main.parse", Host: "big box"}
	var out bytes.Buffer
	shown := func(h slog.Handler, args ...any) string {
		out.Reset()
		slog.New(h).Warn("two\nlines", args...)
		record, _ := withOrigin(strings.TrimSuffix(out.String(), "\n"), origin)
		return record
	}
	var got struct{ Msg, Task, Function, Host string }
	if err := json.Unmarshal([]byte(shown(slog.NewJSONHandler(&out, nil), "host", "mine")), &got); err != nil {
		t.Fatal(err)
	}
	if got.Msg != "two\nlines" || got.Task != "a1" || got.Function != "parse" || got.Host != "mine" {
		t.Errorf("the JSON has %+v", got)
	}
	const attrs = ` task=a1 function=parse host="big box"`
	withSource := &slog.HandlerOptions{AddSource: true}
	if text := shown(slog.NewTextHandler(&out, withSource)); !strings.HasSuffix(text, attrs) {
		t.Errorf("the text is %q", text)
	}
	if text, _ := withOrigin("2026/03/04 12:00:00 INFO read rows=3", origin); !strings.HasSuffix(text, "rows=3"+attrs) {
		t.Errorf("the default handler's text is %q", text)
	}
	for _, line := range []string{"plain", "2026/03/04 12:00:00 of package log", `{"price":3}`, `{"msg":"cut`} {
		if record, ok := withOrigin(line, origin); ok {
			t.Errorf("%q has become %q", line, record)
		}
	}
}
