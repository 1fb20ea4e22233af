// Package benchcmd defines the command raygo bench and its flags. Package bench has the workloads.
package benchcmd
