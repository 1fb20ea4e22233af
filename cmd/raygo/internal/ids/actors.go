package ids

import (
	"context"
	"encoding/hex"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

// ActorNamed returns the ID of the living actor with the given name, or else of the latest dead
// one. It returns "" if no actor has had the name, or if name is empty or is a whole ID itself. It
// is an error if several living actors have the name.
func ActorNamed(ctx context.Context, c *ask.Client, name string) (string, error) {
	_, notHex := hex.DecodeString(name)
	if name == "" || notHex == nil && (len(name) == Jobs.whole || len(name) == Tasks.whole) {
		return "", nil
	}
	rows, err := ask.List[ipc.ActorRow](ctx, c, ipc.Query{Op: ipc.QueryActors, Filters: []string{"name=" + name}})
	if err != nil || len(rows.Rows) == 0 { // the name may still be the beginning of an ID
		return "", nil
	}
	var living []string
	for i := range rows.Rows {
		if r := &rows.Rows[i]; r.State != msg.ActorDead {
			living = append(living, r.ActorID)
		}
	}
	if len(living) > 1 { // in different namespaces
		return "", ambiguous("actor", name, living)
	}
	return rows.Rows[0].ActorID, nil
}

// ResolveOrActor is Resolve for commands that also take an actor, by its ID or by its name. If text
// is both an actor's name and a prefix of an ID, the name wins.
func ResolveOrActor(ctx context.Context, c *ask.Client, text string, kinds ...Kind) (string, error) {
	if id, err := ActorNamed(ctx, c, text); id != "" || err != nil {
		return id, err
	}
	id, err := Resolve(ctx, c, text, kinds...)
	if err != nil { // lists of tasks may have forgotten the constructor
		if actor, unknown := Resolve(ctx, c, text, Actors); unknown == nil {
			return actor, nil
		}
	}
	return id, err
}
