// Package debugcmd implements the commands that inspect running processes: stack, debug, replay and metrics.
package debugcmd
