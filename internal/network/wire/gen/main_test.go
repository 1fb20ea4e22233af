package main

import (
	"bytes"
	"os"
	"testing"
)

func TestTheGeneratedFileIsCurrent(t *testing.T) {
	have, err := os.ReadFile("../fast_gen.go")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(have, source()) {
		t.Error("a message has changed: run 'go generate ./internal/network/wire'")
	}
}
