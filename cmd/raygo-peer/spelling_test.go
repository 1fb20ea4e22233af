package main

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestSettingsAsPeopleWriteThem(t *testing.T) {
	t.Setenv("HOME", "/home/ann")
	t.Setenv("SCRATCH", "/scratch/7")
	s, err := settle(t, []string{
		"--resources", `{"licence": 2, "disk": 0.5}`, "--labels", `{"zone": "eu,north"}`, "--hide=~",
		"--hide=a$b",
		"--listen", "localhost:4001", "--listen", "[::1]:0", "--announce", "gate.example:443",
		"--memory", "1,500 MB",
	}, nil, "data-dir: ~/raygo\nspill-dir: $SCRATCH/spill\nquic: yes\n---\n")
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := s.configuration(io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	got := slices.Concat([]string{cfg.DataDir, cfg.SpillDir, cfg.Labels["zone"]}, cfg.Hide, cfg.Listen, cfg.Announce)
	want := []string{
		"/home/ann/raygo", "/scratch/7/spill", "eu,north", "/home/ann", "a$b",
		"/ip4/127.0.0.1/tcp/4001", "/ip6/::1/tcp/0", "/dns/gate.example/tcp/443",
	}
	if !slices.Equal(got, want) {
		t.Errorf("have %q, want %q", got, want)
	}
	if !cfg.QUIC {
		t.Error("yes is not true")
	}
	if !maps.Equal(cfg.Resources, map[string]float64{"licence": 2, "disk": 0.5}) || cfg.Memory != 1_500_000_000 {
		t.Errorf("resources %v, memory %d", cfg.Resources, cfg.Memory)
	}
}

func TestSettingsThatCouldBeMisreadAreRefused(t *testing.T) {
	for file, want := range map[string]string{
		"num-cpus: 1\n---\nnum-gpus: 2":  "more than one YAML document",
		"memory: 1,5G":                   "1.5G",
		"data-dir: $RAYGO_TEST_UNSET/x":  "$RAYGO_TEST_UNSET is not set",
		"data-dir: ~no-such-user-here/x": "./~no-such-user-here/x",
		`resources: '{"GPU": 1}'`:        "--num-gpus",
		`resources: '{"disk": [1]}'`:     "disk",
		`resources: '{disk: 1}'`:         "JSON",
	} {
		s, err := settle(t, nil, nil, file)
		if err == nil {
			_, err = s.configuration(io.Discard)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", file, err, want)
		}
	}
}

func TestDoctorChecksTheFilesThatSettingsName(t *testing.T) {
	dir := t.TempDir()
	config, missing := filepath.Join(dir, "peer.yaml"), filepath.Join(dir, "missing")
	for _, key := range []string{"cluster-key", "join-file", "python"} {
		if err := os.WriteFile(config, []byte(key+": "+missing), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd, _ := newCommand(nil, io.Discard, io.Discard)
		cmd.SetArgs([]string{"doctor", "--config", config})
		if err := cmd.Execute(); !errors.As(err, new(usageError)) || !strings.Contains(err.Error(), missing) {
			t.Errorf("%s: %v", key, err)
		}
	}
}
