// Package access decides who may use a job, and under which user the names of its actors are registered. Package
// member authenticates the identities. This package imports no networking code, so that records and messages can
// contain a Caller without depending on that code.
package access

import "strings"

// Caller is the identity on whose behalf something is asked. The zero Caller is nobody: a reader,
// a task, or somebody who asks through another member.
//
// A job belongs to the identity that submitted it, whichever peer owns it later. Only that identity
// and holders of the cluster's key may read its values and output, cancel it or attach to it.
type Caller struct {
	Identity string
	HasKey   bool // it holds the cluster's key
	// Shares says that the caller shares the names of actors with the key's holders, without their rights to jobs.
	Shares bool
}

// ClusterUser is the user of the members that share the names of actors with the key's holders. A peer that joined by a
// token without a user shares them too: such machines are what one person makes a cluster of.
const ClusterUser = "cluster"

// UserPrefix begins the identity of a user. No peer's ID has a space.
const UserPrefix = "user "

// UserOf names the user to which a machine must belong to share the jobs of an identity. For a member without a user,
// such as a holder of the cluster's key, that name is made of its peer ID. So the member needs no new certificate, its
// earlier jobs are shared too, and no user with an ordinary name gains anything. The machines of such a user also count
// as those of ClusterUser.
func UserOf(identity string) string {
	if name, isUser := strings.CutPrefix(identity, UserPrefix); isUser {
		return name
	}
	return ClusterUser + "." + identity
}

// MayUse reports whether the caller may use what belongs to an identity.
func (c Caller) MayUse(identity string) bool {
	if c.HasKey || c.Identity != "" && c.Identity == identity {
		return true
	}
	return c.Identity != "" && identity != "" && UserOf(c.Identity) == UserOf(identity)
}

// IsClusters reports whether the caller shares the names of actors with the key's holders.
func (c Caller) IsClusters() bool { return c.HasKey || c.Shares }

// Identities returns the identities of the jobs that are the caller's own. The machines that raygo up starts for a
// holder of the cluster's key belong to ClusterUser.
func (c Caller) Identities() []string {
	if c.HasKey {
		return []string{c.Identity, UserPrefix + ClusterUser}
	}
	return []string{c.Identity}
}

// SharesSecretsWith reports whether the machines of two callers get the secret variables of each other's jobs. Unlike
// for the names of actors, a token without a user is not enough: it does not say whose machine has joined.
func (c Caller) SharesSecretsWith(other Caller) bool {
	isDeclared := func(c Caller) bool { return c.HasKey || strings.HasPrefix(c.Identity, UserPrefix) }
	if isDeclared(c) && isDeclared(other) && c.User() == other.User() {
		return true
	}
	return c.Identity != "" && other.Identity != "" && UserOf(c.Identity) == UserOf(other.Identity)
}

// FormerUser is what User was under 0.2.0 if that differs, and is empty otherwise.
func (c Caller) FormerUser() string {
	if c.Shares {
		return c.Identity
	}
	return ""
}

// User returns the user under which the names of the caller's actors are kept. The holders of the cluster's key may use
// each other's jobs, so they are one user.
func (c Caller) User() string {
	if c.IsClusters() {
		return "key holder" // no identity: a peer's ID has no space, and a user's begins with "user"
	}
	return c.Identity
}
