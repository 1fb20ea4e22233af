package member

import (
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
)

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

// userPrefix begins the identity of a user. No peer's ID has a space.
const userPrefix = "user "

// UserOf names the user to which a machine must belong to share the jobs of an identity. For a member without a user,
// such as a holder of the cluster's key, that name is made of its peer ID. So the member needs no new certificate, its
// earlier jobs are shared too, and no user with an ordinary name gains anything. The machines of such a user also count
// as those of ClusterUser.
func UserOf(identity string) string {
	if name, isUser := strings.CutPrefix(identity, userPrefix); isUser {
		return name
	}
	return ClusterUser + "." + identity
}

// IsUserOfPeer reports whether UserOf has made a user's name of a peer ID.
func IsUserOfPeer(user string) bool {
	id, hasPrefix := strings.CutPrefix(user, ClusterUser+".")
	if !hasPrefix {
		return false
	}
	_, err := peer.Decode(id)
	return err == nil
}

// Caller is the identity that the certificate's holder acts as.
func (c Certificate) Caller() Caller {
	if !c.Role.Allows(RoleClient) {
		return Caller{}
	}
	shares := c.User == ClusterUser || IsUserOfPeer(c.User) || c.User == "" && c.Token != "" && c.Role == RolePeer
	return Caller{Identity: c.Identity(), HasKey: c.Governs, Shares: shares && !c.Governs}
}

// IsByKey reports whether the member admitted itself with the cluster's key. An invite always names its inviter.
func (j Joined) IsByKey() bool { return j.Cert.Token == "" && len(j.Addrs) == 0 }

// Caller is the identity that this member acts as. A peer that has put the cluster's key away keeps sharing the names
// of its holders. Its certificate need not say so, because the others believe a peer about the users of its jobs.
func (o *Opened) Caller() Caller {
	c := o.Certificate()
	caller := c.Caller()
	hadKey := !c.Governs && Joined{Cert: c, Addrs: o.Addrs}.IsByKey()
	if hadKey && c.User == "" && c.Role == RolePeer {
		caller.Shares = true
	}
	return caller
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
