package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestTheRecipesOfDeployHaveFlagsThatThePeerTakes(t *testing.T) {
	for file, flags := range map[string]string{
		"kubernetes/peers.yaml": `(?m)^ +- (--.*)$`,
		"raygo-peer.service":    `(?m)^ExecStart=\S+ (.*)$`,
	} {
		text, err := os.ReadFile("../../deploy/" + file)
		if err != nil {
			t.Fatal(err)
		}
		var args []string
		for _, m := range regexp.MustCompile(flags).FindAllStringSubmatch(string(text), -1) {
			args = append(args, strings.Fields(m[1])...)
		}
		cmd, _ := newCommand(nil, io.Discard, io.Discard)
		if err := cmd.ParseFlags(args); err != nil || len(args) == 0 || cmd.Flags().NArg() > 0 {
			t.Errorf("%s starts raygo-peer with %q: %v", file, args, err)
		}
	}
}
