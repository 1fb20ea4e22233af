// Package clustercmd is raygo cluster: a cluster's key, its invites and tokens, and its members.
package clustercmd
