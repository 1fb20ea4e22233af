// Package cgroup manages the cgroup v2 subtree that was delegated to this peer, and limits workers to the memory
// that their tasks requested.
//
// A cgroup whose children have limits may not contain processes itself. So the peer moves all processes of its
// cgroup into one child, and creates another child for each limited worker. systemd expects this of a service with
// Delegate=, and nested container engines do the same. A cgroup that was not delegated is left unchanged.
package cgroup
