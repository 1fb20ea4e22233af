package sched

import "github.com/raygo/raygo/sched/msg"

// Directory describes this peer's part in the directory.
func (c *Core) Directory() msg.DirectoryView { return c.directory.View() }

// DirectoryWaits says what a msg.DirectoryRequest is waiting for.
func (c *Core) DirectoryWaits(request uint64) string { return c.directory.Waits(request) }
