package main

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/node/machine"
	"github.com/raygo/raygo/sdk/ipc"
)

// bridgeAuto is the value of --bridge that stands for the cluster that this machine has joined.
const bridgeAuto = "auto"

// findCluster turns --bridge auto into addresses.
func (s *settings) findCluster() error {
	cfg := &s.node
	if s.bridge != bridgeAuto {
		return nil
	}
	join, err := node.JoinText(cfg.Join, cfg.JoinFile)
	if err != nil {
		return usageError{err}
	}
	addrs, err := node.Remembered(join)
	if err != nil {
		return err
	}
	if len(addrs) == 0 {
		return errors.New("this machine has joined no cluster: 'raygo --join INVITE status' does that")
	}
	s.bridge, cfg.Bootstrap = addrs[0], append(cfg.Bootstrap, addrs[1:]...)
	return nil
}

// membership reports what the peer at socket warns of, or else what its data directory says. It adds
// this machine's membership as a client.
func membership(ctx context.Context, socket, dataDir string) []machine.Finding {
	client := keptMembership("client's membership", node.ClientDir())
	var own ipc.Membership
	if err := askPeer(ctx, socket, ipc.QueryMembership, &own); err != nil {
		return slices.Concat(keptMembership("membership", dataDir), client)
	}
	all := []machine.Finding{{Name: "membership", OK: true, Value: "no warnings in cluster " + own.Cluster}}
	if len(own.Warnings) > 0 || own.Cluster == "" {
		all = nil
	}
	for _, w := range own.Warnings {
		what, _, _ := strings.Cut(w.Text, ": ")
		all = append(all, machine.Finding{
			Name: "membership", Value: what, Advice: w.Text + " (" + strings.Join(w.Peers, " ") + ")",
		})
	}
	return slices.Concat(all, client)
}

func keptMembership(name, dataDir string) []machine.Finding {
	kept, err := node.KeptMembership(dataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return []machine.Finding{{Name: name, Value: "cannot be read", Advice: err.Error()}}
	}
	warnings := kept.Warnings(time.Now())
	return []machine.Finding{{
		Name: name, OK: len(warnings) == 0, Advice: strings.Join(warnings, "; "),
		Value: "in cluster " + kept.Cluster + " until " + kept.NotAfter.UTC().Format(time.DateOnly),
	}}
}
