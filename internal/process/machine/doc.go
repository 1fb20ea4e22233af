// Package machine detects the processors, memory, GPUs and disks that a peer can use, within the limits of its
// cgroup. It also runs the checks of 'raygo-peer doctor'.
package machine
