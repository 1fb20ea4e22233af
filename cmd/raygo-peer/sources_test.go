package main

import (
	"testing"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

func TestACommaInALabelOfTheConfigIsText(t *testing.T) {
	var doc yaml.Node
	yaml.Unmarshal([]byte(`{note: "a,b=c"}`), &doc)
	labels, flags := labelsValue{}, pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.Var(labels, "labels", "")
	err := setFromNode(flags, "labels", doc.Content[0])
	if err != nil || len(labels) != 1 || labels["note"] != "a,b=c" {
		t.Errorf("have %v, %v", labels, err)
	}
}
