package inspect

import (
	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
)

func (in *Inspector) hosts() hostnames.Map {
	if in.cfg.Hosts == nil {
		return nil
	}
	return in.cfg.Hosts()
}

// nameHosts applies name to the sentences of an answer that may have the IDs of peers.
func nameHosts(answer any, name func(string) string) {
	switch x := answer.(type) {
	case *ipc.Explanation:
		x.Task.Reason = name(x.Task.Reason)
		for i := range x.Decisions {
			x.Decisions[i] = name(x.Decisions[i])
		}
	case *ipc.ClusterStatus:
		for i := range x.Warnings {
			x.Warnings[i].Text = name(x.Warnings[i].Text)
		}
	case *ipc.Rows[ipc.JobRow]:
		for i := range x.Rows {
			x.Rows[i].Reason = name(x.Rows[i].Reason)
		}
	case *ipc.Timeline:
		for _, e := range x.Events {
			if e.Name == "process_name" && e.Args != nil {
				e.Args["name"] = name(e.Args["name"])
			}
		}
	}
}
