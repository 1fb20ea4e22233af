// Package benchcmd is raygo bench: its flags. Package bench has the workloads.
package benchcmd
