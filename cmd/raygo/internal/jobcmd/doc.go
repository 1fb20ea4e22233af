// Package jobcmd has the commands for a job that has begun: wait, fetch, cancel and recover.
package jobcmd
