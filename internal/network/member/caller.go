package member

import (
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/network/access"
)

// Caller is the identity on whose behalf something is asked.
type Caller = access.Caller

// ClusterUser is the user of the members that share the names of actors with the key's holders.
const ClusterUser = access.ClusterUser

// UserOf names the user to which a machine must belong to share the jobs of an identity.
func UserOf(identity string) string { return access.UserOf(identity) }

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
