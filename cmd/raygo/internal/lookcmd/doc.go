// Package lookcmd has the commands that only look at a cluster: status, list, get, summary, explain,
// logs, top, memory, timeline, dashboard and report.
package lookcmd
