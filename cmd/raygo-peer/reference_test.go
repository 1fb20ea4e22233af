package main

import (
	"io"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/reference"
)

func TestReference(t *testing.T) {
	root, _ := newCommand(nil, io.Discard, io.Discard)
	reference.Check(t, root)
}

func TestTheLinesOfTheManualAreAccepted(t *testing.T) {
	reference.CheckExamples(t, func() *cobra.Command {
		root, _ := newCommand(nil, io.Discard, io.Discard)
		return root
	})
}
