package node

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

// The variables may be meant for the programs of this user: the peer runs all the same.
func TestVariablesForAnotherExporter(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4317")
	t.Setenv("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")
	var logged bytes.Buffer
	n, err := New(Config{Private: true, CPUs: 1, HTTP: "off", Logger: slog.New(slog.NewTextHandler(&logged, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer n.close()
	if n.spans != nil || !strings.Contains(logged.String(), "http/protobuf") {
		t.Errorf("the exporter is %+v, the log %s", n.spans, logged.String())
	}
}
