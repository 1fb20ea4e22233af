// Package jobcmd implements the commands for an existing job: wait, fetch, cancel and recover.
package jobcmd
