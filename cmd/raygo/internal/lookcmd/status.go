package lookcmd

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Status returns the command raygo status.
func Status(s *cli.Flags) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show peers, resources in use, and waiting tasks",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			st, err := ask.One[ipc.ClusterStatus](cmd.Context(), c, ipc.Query{Op: ipc.QueryStatus})
			if err != nil {
				return err
			}
			if st.Nodes.Rows == nil {
				st.Nodes.Rows = []ipc.NodeRow{}
			}
			if st.Demands == nil {
				st.Demands = []ipc.Demand{}
			}
			hosts := c.Hosts(cmd.Context())
			return s.Printer(cmd).Value(st, withHosts(hosts, func(w io.Writer) { printStatus(w, &st) }))
		},
	}
}

func printStatus(w io.Writer, st *ipc.ClusterStatus) {
	alive := 0
	for _, n := range st.Nodes.Rows {
		if n.Alive {
			alive++
		}
	}
	fmt.Fprintf(w, "======== Cluster status: %s ========\n", show.Time(st.Time))
	jobs := show.Many(st.Jobs-st.WaitingJobs, "running jobs")
	if st.WaitingJobs > 0 {
		jobs += fmt.Sprintf(", %d waiting ('raygo list jobs' says why)", st.WaitingJobs)
	}
	fmt.Fprintf(w, "Peers: %d alive (%s), %s\n\n", alive, show.Answered(st.Nodes.Peers), jobs)
	show.Rows(w, st.Nodes.Rows, []show.Column[ipc.NodeRow]{
		{Head: "peer_id", Cell: func(r ipc.NodeRow) string { return r.PeerID }},
		{Head: "state", Cell: func(r ipc.NodeRow) string { return r.Condition() }},
		{Head: "workers", Cell: func(r ipc.NodeRow) string { return show.Count(r.Workers) }},
		{Head: "running", Cell: func(r ipc.NodeRow) string { return show.Count(r.Running) }},
		{Head: "pending", Cell: func(r ipc.NodeRow) string { return show.Count(r.Pending) }},
		{Head: "cpu", Cell: func(r ipc.NodeRow) string { return inUse(&r, model.CPU) }},
		{Head: "isolation", Cell: func(r ipc.NodeRow) string { return r.Tier }},
		{Head: "reachability", Cell: func(r ipc.NodeRow) string { return r.Reach }},
		{Head: "address", Cell: func(r ipc.NodeRow) string { return mainAddr(&r) }},
		{Head: "host", Cell: func(r ipc.NodeRow) string { return r.Hostname }},
	}, false)
	if gpus := show.GPUs(st.Nodes.Rows); len(gpus) > 0 {
		fmt.Fprintln(w, "\nGPUs:")
		show.Rows(w, gpus, show.GPUColumns, false)
	}
	printDrains(w, st.Nodes.Rows)
	printAbsent(w, st.Nodes.Rows)
	printRemembered(w, &st.Nodes)
	printUnhealthy(w, st.Nodes.Rows)
	printWarnings(w, st.Warnings)
	printAdvice(w, st.Nodes.Rows)
	printUsage(w, st.Nodes.Rows)
	fmt.Fprintln(w, "\nDemands (tasks waiting for resources):")
	if len(st.Demands) == 0 {
		fmt.Fprintln(w, " none")
	}
	for _, d := range st.Demands {
		fmt.Fprintf(w, " %s × %s {%s}", show.Count(d.Count), d.FuncName, show.Quantities(d.Shape))
		switch {
		case d.Infeasible != "":
			fmt.Fprintf(w, ": fits no peer: %s", d.Infeasible)
		case d.Waits != "":
			fmt.Fprintf(w, ": waits for %s", d.Waits)
		case d.AwaitsInputs:
			fmt.Fprint(w, ": waits for inputs from another peer")
		}
		if d.JobID != "" {
			fmt.Fprintf(w, " (job %s)", d.JobID)
		}
		fmt.Fprintln(w)
	}
}

// printDrains gives the phase of each peer that drains.
func printDrains(w io.Writer, nodes []ipc.NodeRow) {
	heading := "\nDraining:\n"
	for i := range nodes {
		if n := &nodes[i]; n.DrainPhase != "" {
			text := fmt.Sprintf("%s (%s): %s, timeout at %s", n.PeerID, n.Hostname, n.DrainPhase,
				show.Time(time.UnixMilli(n.DrainEnds)))
			fmt.Fprintf(w, "%s %s\n", heading, strings.Map(show.Printable, text))
			heading = ""
		}
	}
}

// printAbsent lists the peers that the answering peer has no link to. Each line says since when, whether the peer is
// still waited for or counts as gone, and why.
func printAbsent(w io.Writer, nodes []ipc.NodeRow) {
	heading := "\nDisconnected peers:\n"
	for i := range nodes {
		n := &nodes[i]
		if n.AbsentSince.IsZero() {
			continue
		}
		text := fmt.Sprintf("%s, since %s: %s", n.PeerID, show.Time(n.AbsentSince), describePresence(n.Presence))
		if n.Proof != "" {
			text += " (proof: " + n.Proof + ")"
		}
		fmt.Fprintf(w, "%s %s\n", heading, strings.Map(show.Printable, text+": "+n.Evidence))
		heading = ""
	}
}

// describePresence translates the JSON value of a peer's presence into the manual's term.
func describePresence(presence string) string {
	switch presence {
	case "silent":
		return "unreachable"
	case "given up":
		return "declared dead"
	}
	return presence
}

// printRemembered lists the peers that did not answer and that have no row in the table, so that only their IDs are
// known.
func printRemembered(w io.Writer, nodes *ipc.Rows[ipc.NodeRow]) {
	peers := slices.DeleteFunc(slices.Clone(nodes.Peers.Missing), func(id string) bool {
		return slices.ContainsFunc(nodes.Rows, func(r ipc.NodeRow) bool { return r.PeerID == id })
	})
	if len(peers) == 0 {
		return
	}
	fmt.Fprintln(w, "\nUnreachable peers (if they are permanently lost, run 'raygo recover peers' on a peer):")
	for _, id := range peers {
		fmt.Fprintf(w, " %s\n", strings.Map(show.Printable, id))
	}
}

// inUse formats a peer's resource as used/total.
func inUse(r *ipc.NodeRow, name string) string {
	if !r.Alive || r.Total[name] == 0 && r.Free[name] == 0 {
		return ""
	}
	return show.Quantity(name, r.Total[name]-r.Free[name]) + "/" + show.Quantity(name, r.Total[name])
}

// mainAddr returns the multiaddr at which the others reach a peer, without its ID, which has a column of its own. For
// a peer that only dials out, it returns the IP address of its machine.
func mainAddr(r *ipc.NodeRow) string {
	host := r.Host()
	for _, addr := range r.Addrs {
		if ipc.HostIn([]string{addr}) == host {
			at, _, _ := strings.Cut(addr, "/p2p/")
			return at
		}
	}
	return host
}

// warnedShown is how many of the peers that a warning is about are named.
const warnedShown = 3

func printWarnings(w io.Writer, warnings []ipc.Warning) {
	if len(warnings) > 0 {
		fmt.Fprintln(w, "\nWarnings:")
	}
	for _, x := range warnings {
		about := strings.Join(x.Peers[:min(len(x.Peers), warnedShown)], ", ")
		if more := len(x.Peers) - warnedShown; more > 0 {
			about += fmt.Sprintf(" and %d more", more)
		}
		if about != "" {
			about += ": "
		}
		fmt.Fprintf(w, " %s\n", strings.Map(show.Printable, about+x.Text))
	}
}

// printAdvice says what to change at peers that others cannot dial.
func printAdvice(w io.Writer, nodes []ipc.NodeRow) {
	var lines []string
	for i := range nodes {
		n := &nodes[i]
		relayed := slices.ContainsFunc(n.Links, func(l ipc.LinkRow) bool { return l.Relayed })
		if n.Reach != "private" && n.Reach != "unknown" && !relayed {
			continue
		}
		for _, a := range n.Advice {
			lines = append(lines, fmt.Sprintf(" %s: %s\n", n.PeerID, strings.Map(show.Printable, a)))
		}
	}
	if len(lines) > 0 {
		fmt.Fprint(w, "\nReachability:\n", strings.Join(lines, ""))
	}
}

// sharedMachine returns the host name that the most live peers have, and how many they are.
func sharedMachine(nodes []ipc.NodeRow) (host string, most int) {
	on := map[string]int{}
	for i := range nodes {
		if h := nodes[i].Hostname; nodes[i].Alive && h != "" {
			on[h]++
			if on[h] > most {
				host, most = h, on[h]
			}
		}
	}
	return host, most
}

// printUsage adds up the resources of the live peers.
func printUsage(w io.Writer, nodes []ipc.NodeRow) {
	total, used := map[string]float64{}, map[string]float64{}
	var store ipc.StoreUsage
	for _, n := range nodes {
		if !n.Alive {
			continue
		}
		for k, v := range n.Total {
			total[k] += v
			used[k] += v - n.Free[k]
		}
		store.Limit += n.Store.Limit
		store.Used += n.Store.Used
		store.Spilled += n.Store.Spilled
	}
	fmt.Fprintln(w, "\nUsage:")
	for _, k := range slices.Sorted(maps.Keys(total)) {
		fmt.Fprintf(w, " %s/%s %s\n", show.Quantity(k, used[k]), show.Quantity(k, total[k]), k)
	}
	if host, n := sharedMachine(nodes); n > 1 {
		fmt.Fprintf(w, " (%d of the peers are on one machine, %s, and each counts all of its memory)\n", n, host)
	}
	fmt.Fprintf(w, " %s/%s object store", show.Bytes(store.Used), show.Bytes(store.Limit))
	if store.Spilled > 0 {
		fmt.Fprintf(w, ", %s spilled to disk", show.Bytes(store.Spilled))
	}
	fmt.Fprintln(w)
	for i := range nodes {
		if s := &nodes[i].Store; nodes[i].Alive && s.Waiting > 0 {
			fmt.Fprintf(w, " %s wait for free space in the store of peer %s", show.Count(s.Waiting), nodes[i].PeerID)
			if s.MostJob != "" {
				fmt.Fprintf(w, ": job %s has %s pinned there",
					s.MostJob, show.Bytes(s.MostBytes))
			}
			fmt.Fprintln(w)
		}
	}
}
