// Package clustercmd implements 'raygo cluster', which manages a cluster's key, its invites and tokens, and its
// members.
package clustercmd
