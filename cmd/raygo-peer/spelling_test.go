package main

import (
	"io"
	"maps"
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
	}, nil, "data-dir: ~/raygo\nspill-dir: $SCRATCH/spill\n")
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
	if !maps.Equal(cfg.Resources, map[string]float64{"licence": 2, "disk": 0.5}) || cfg.Memory != 1_500_000_000 {
		t.Errorf("resources %v, memory %d", cfg.Resources, cfg.Memory)
	}
}

func TestSettingsThatCouldBeMisreadAreRefused(t *testing.T) {
	for file, want := range map[string]string{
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
