// Package lookcmd implements the read-only commands: status, list, get, summary, explain, logs, top, memory,
// timeline, dashboard and report.
package lookcmd
