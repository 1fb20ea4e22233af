package main

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/node"
)

// bridgeAuto is the value of --bridge that stands for the cluster that this machine has joined.
const bridgeAuto = "auto"

// findCluster replaces --bridge auto by the addresses that this machine remembers of its cluster. The first becomes the
// bridge's address, and the rest are added to --bootstrap.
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
		return errors.New("this machine has joined no cluster: join one with 'raygo --join INVITE status'")
	}
	s.bridge, cfg.Bootstrap = addrs[0], append(cfg.Bootstrap, addrs[1:]...)
	return nil
}

// membership returns the doctor's findings about cluster membership. They are the warnings of the peer at socket or, if
// none answers, the state of the certificate in dataDir. It also checks the certificate that this machine has as a
// client.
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

// keptMembership checks the membership certificate that is stored in dataDir, and returns a finding with the given
// name. It returns none if there is no certificate.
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
