package main

import (
	"io"
	"testing"

	"github.com/raygo/raygo/cmd/internal/reference"
)

func TestReference(t *testing.T) {
	root, _ := newCommand(nil, io.Discard, io.Discard)
	reference.Check(t, root)
}
