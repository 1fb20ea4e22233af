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

func TestTheRecipesOfDeploySuitStrictSites(t *testing.T) {
	image, _ := os.ReadFile("../../deploy/Containerfile")
	for line := range strings.Lines(string(image)) {
		namesImage := strings.HasPrefix(line, "FROM ") && strings.Contains(line, ":") // a stage has no tag
		if namesImage && !strings.HasPrefix(line, "FROM docker.io/") {
			t.Errorf("podman needs the registry's name: %s", line)
		}
	}
	pod, _ := os.ReadFile("../../deploy/kubernetes/peers.yaml")
	for _, want := range []string{
		"seccompProfile:", "mountPath: /dev/shm", "sizeLimit:", "topologySpreadConstraints:", "--memory-high=",
	} {
		if !strings.Contains(string(pod), want) {
			t.Errorf("the pod lacks %s", want)
		}
	}
}

func TestTheRecipesOfDeployLetAPeerStartAgain(t *testing.T) {
	unit, _ := os.ReadFile("../../deploy/raygo-peer.service")
	if !strings.Contains(string(unit), "\nRestart=on-failure") || strings.Contains(string(unit), "\nRestartPrevent") {
		t.Error("the unit must restart the peer after any exit code, since a panic has that of bad settings")
	}
	pod, _ := os.ReadFile("../../deploy/kubernetes/peers.yaml")
	if !strings.Contains(string(pod), "fsGroupChangePolicy: OnRootMismatch") {
		t.Error("the kubelet would open the keys on a volume to the group")
	}
}
