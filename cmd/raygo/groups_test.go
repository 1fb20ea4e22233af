package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

func TestPlacementGroupsAreListedAndExplained(t *testing.T) {
	s := look(t)
	small, err := raygo.GroupSpec{Name: "small", Bundles: []raygo.Bundle{{"CPU": 1}, {"CPU": 1}}}.Reserve(s.ctx)
	if err != nil {
		t.Fatal(err)
	}
	large, err := raygo.Reserve(s.ctx, raygo.GroupSpread, raygo.Bundle{"CPU": 64})
	if err != nil {
		t.Fatal(err)
	}
	says := func(want string, args ...string) {
		t.Helper()
		if out := succeeds(t, args...); !strings.Contains(out, want) {
			t.Errorf("raygo %s lacks %q:\n%s", strings.Join(args, " "), want, out)
		}
	}
	says("2 × {CPU", "list", "placement-groups")
	says("small", "get", "placement-group", small.ID())
	says("all its bundles are reserved", "explain", small.ID())
	says("it waits for 1 bundle: infeasible: bundle 0 needs 64 CPUs", "explain", large.ID())
	says(`raygo_placement_groups{state="PENDING"} 1`, "metrics")

	var rows ipc.Rows[ipc.GroupRow]
	out := succeeds(t, "list", "placement-groups", "--filter", "state=pending", "--format", "json")
	if err := json.Unmarshal([]byte(out), &rows); err != nil || len(rows.Rows) != 1 {
		t.Fatalf("%v: %s", err, out)
	}
	if r := rows.Rows[0]; r.GroupID != large.ID() || r.Scheduling != "INFEASIBLE" || r.Strategy != "SPREAD" {
		t.Errorf("the waiting group is %+v", r)
	}
	if err := large.Remove(s.ctx); err != nil {
		t.Fatal(err)
	}
	says("it was removed: by the driver", "explain", large.ID())
}
