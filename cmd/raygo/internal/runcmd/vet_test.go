package runcmd

import (
	"bytes"
	"strings"
	"testing"
)

func runVet(args ...string) (string, error) {
	var out bytes.Buffer
	c := Vet()
	c.SetOut(&out)
	c.SetErr(&out)
	c.SetArgs(args)
	return out.String(), c.Execute()
}

func TestVetOfWhatDoesNotLoad(t *testing.T) {
	if _, err := runVet("./no/such/package"); err == nil || !strings.Contains(err.Error(), "no/such/package") {
		t.Fatalf("vet: %v", err)
	}
}
