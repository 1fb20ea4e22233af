// Package show formats the output of commands: tables for people, JSON and YAML for programs, and
// readable numbers and times.
package show

import (
	"bytes"
	"fmt"
	"io"

	"github.com/raygo/raygo/internal/plaintext"
)

// The formats of output.
const (
	Table = "table"
	JSON  = "json"
	YAML  = "yaml"
)

// Formats lists the valid formats.
var Formats = []string{Table, JSON, YAML}

// Printer writes answers in the format that was asked for.
type Printer struct {
	// Out gets the answer.
	Out io.Writer
	// Notes gets remarks that are not part of the answer.
	Notes io.Writer
	// Format is one of Formats.
	Format string
}

// Value prints v if the format is JSON or YAML. Otherwise it prints what table writes.
func (p Printer) Value(v any, table func(w io.Writer)) error {
	var b []byte
	var err error
	switch p.Format {
	case JSON:
		b, err = encodeJSON(v)
	case YAML:
		b, err = encodeYAML(v)
	default:
		var buf bytes.Buffer
		table(&buf)
		b = []byte(plaintext.Of(buf.String()))
	}
	if err != nil {
		return fmt.Errorf("encode the answer: %w", err)
	}
	_, err = p.Out.Write(b)
	return err
}
