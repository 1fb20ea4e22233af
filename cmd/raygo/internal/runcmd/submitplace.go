package runcmd

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// canGrow reports whether the peer with that ID belongs to a cluster of raygo up on this machine,
// whose autoscaler runs and can add machines.
func canGrow(peer string) bool {
	dir, err := up.Here()
	if err != nil {
		return false
	}
	state, err := dir.Load()
	return err == nil && state != nil && state.Peer == peer && state.Max > 0 && dir.Scaling(state)
}

// lacksPython reports whether there are other live peers with CPUs, and none of them has Python.
func lacksPython(ctx context.Context, c *ask.Client) bool {
	nodes, _ := ask.List[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryNodes, Limit: ask.AllRows})
	others := slices.DeleteFunc(nodes.Rows, func(n ipc.NodeRow) bool {
		return !n.Alive || n.Total[model.CPU] == 0 || n.PeerID == c.Peer
	})
	return len(others) > 0 && !slices.ContainsFunc(others, func(n ipc.NodeRow) bool { return hasPython(&n, "") })
}

// hasPython reports whether a peer has a version of Python, or any for "". If uv runs this command, the peer's uv may
// provide it.
func hasPython(n *ipc.NodeRow, version string) bool {
	return slices.ContainsFunc(n.Pythons, func(has string) bool {
		if has == ipc.PythonByUV {
			return os.Getenv("UV_RUN_RECURSION_DEPTH") != ""
		}
		return version == "" || has == version
	})
}

// warn tells the user if the job that was just submitted still depends on this machine, or fits no
// peer. The job has begun by then, so a failed query is not reported as an error.
func (sub *submission) warn(ctx context.Context, c *ask.Client, id string) {
	nodes, err := ask.List[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryNodes, Limit: ask.AllRows})
	here, elsewhere := false, false
	for i := range nodes.Rows {
		n := &nodes.Rows[i]
		if n.PeerID == c.Peer {
			here = sub.fits(n)
		} else if sub.fits(n) && (sub.python == "" || hasPython(n, sub.python)) {
			elsewhere = true
		}
	}
	switch {
	case elsewhere || err != nil:
	case sub.script.Elsewhere:
		fmt.Fprintln(sub.notes, "raygo: the program waits for a machine that fits it; leave this one on until "+
			"'raygo up' shows one")
	case here:
		fmt.Fprintln(sub.notes, "raygo: warning: the program runs on this machine, since no other peer can run it: "+
			"leave this machine on")
	default:
		fmt.Fprintln(sub.notes, "raygo: warning: the program waits, since no peer fits it; 'raygo status' says why")
	}
}

// fits reports whether a peer has the resources and labels that the program asks for.
func (sub *submission) fits(n *ipc.NodeRow) bool {
	s := &sub.script
	needs := maps.Clone(s.Custom)
	needs[model.CPU], needs[model.GPU] = s.CPU, s.GPU
	for name, amount := range needs {
		if amount.Float() > n.Total[name] {
			return false
		}
	}
	matches, _ := msg.Match(s.Selector, msg.LabelsOf(n.PeerID, n.Labels))
	return n.Alive && float64(s.Memory) <= n.Total[model.Memory] && (matches || s.Selector == "")
}

// pythonVersion returns the version of an interpreter as peers list it, such as "3.12", or "3.13t"
// for a free-threaded build. It returns "" if the interpreter does not run.
func pythonVersion(ctx context.Context, python string) string {
	const code = "import sys; print('%d.%d' % sys.version_info[:2] + 't' * ('t' in sys.abiflags), end='')"
	out, _ := exec.CommandContext(ctx, python, "-IS", "-c", code).Output()
	return string(out)
}
