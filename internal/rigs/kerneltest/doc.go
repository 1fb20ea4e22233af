// Package kerneltest owns the tests that need the kernel's memory controller (cgroup v2). Each runs
// raygo-peer in a control group of 2 GiB, and watches it from outside.
//
// The tests are skipped where they were not given a control group. There are two ways to run them:
//
//	.ci/run vm
//	systemd-run --user --scope -p Delegate=yes go test -tags slow ./internal/rigs/kerneltest
package kerneltest
