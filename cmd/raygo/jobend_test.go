package main

import (
	"encoding/json"

	"github.com/raygo/raygo/internal/ipc"
)

// jobs lists them, the latest first.
func (s *seen) jobs() []ipc.JobRow {
	s.t.Helper()
	var rows ipc.Rows[ipc.JobRow]
	if err := json.Unmarshal([]byte(s.command("list", "jobs", "--format", "json")), &rows); err != nil {
		s.t.Fatal(err)
	}
	return rows.Rows
}
