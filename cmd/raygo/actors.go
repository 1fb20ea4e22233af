package main

import (
	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/sdk/ipc"
)

var actorIDs = idKind{"actor", "actor_id", 40, idsOf(ipc.QueryActors, func(r ipc.ActorRow) string { return r.ActorID })}

var actorColumns = []show.Column[ipc.ActorRow]{
	{Head: "actor_id", Cell: func(r ipc.ActorRow) string { return r.ActorID }},
	{Head: "class_name", Cell: func(r ipc.ActorRow) string { return r.ClassName }},
	{Head: "state", Cell: func(r ipc.ActorRow) string { return r.State }},
	{Head: "name", Cell: func(r ipc.ActorRow) string { return r.Name }},
	{Head: "namespace", Detail: true, Cell: func(r ipc.ActorRow) string { return r.Namespace }},
	{Head: "job_id", Detail: true, Cell: func(r ipc.ActorRow) string { return r.JobID }},
	{Head: "peer_id", Short: true, Cell: func(r ipc.ActorRow) string { return r.PeerID }},
	{Head: "pid", Cell: func(r ipc.ActorRow) string { return show.Int(r.PID) }},
	{Head: "num_restarts", Cell: func(r ipc.ActorRow) string { return show.Count(r.Restarts) }},
	{Head: "unfinished_calls", Cell: func(r ipc.ActorRow) string { return show.Count(r.Calls) }},
	{
		Head: "required_resources", Detail: true,
		Cell: func(r ipc.ActorRow) string { return show.Quantities(r.Resources) },
	},
	{Head: "repr_name", Detail: true, Cell: func(r ipc.ActorRow) string { return r.Repr }},
	{Head: "creation_time", Detail: true, Cell: func(r ipc.ActorRow) string { return show.Time(r.Created) }},
	{Head: "end_time", Detail: true, Cell: func(r ipc.ActorRow) string { return show.Time(r.Ended) }},
	{Head: "reason", Detail: true, Cell: func(r ipc.ActorRow) string { return r.Reason }},
	{Head: "death_cause", Detail: true, Cell: func(r ipc.ActorRow) string { return r.DeathCause }},
}
