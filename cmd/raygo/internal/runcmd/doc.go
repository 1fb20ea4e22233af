// Package runcmd implements the commands that take a program: run, submit and vet.
package runcmd
