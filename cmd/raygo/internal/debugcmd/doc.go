// Package debugcmd has the commands that look into running processes: stack, debug, replay and metrics.
package debugcmd
