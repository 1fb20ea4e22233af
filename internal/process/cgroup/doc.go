// Package cgroup owns the part of the tree of control groups (version 2) that was
// given to this peer, and holds workers to the memory that their tasks asked for.
//
// A group whose children have limits may not hold processes itself. So the peer moves all processes
// of its group into one child, and gives each limited worker another. systemd expects this of a
// service with Delegate=, and nested container engines do the same. A group that was not delegated
// is left alone.
package cgroup
