package ipc

import "time"

// Invite is the answer to QueryInvite: a string that one newcomer swaps for its
// membership.
type Invite struct {
	Text    string    `cbor:"1,keyasint" json:"invite"`
	Cluster string    `cbor:"2,keyasint" json:"cluster_id"`
	Role    string    `cbor:"3,keyasint" json:"role"`
	Expires time.Time `cbor:"4,keyasint" json:"expires"`
}

// Token is the answer to QueryToken: a string with which any number of machines join.
type Token struct {
	Text    string    `cbor:"1,keyasint" json:"token"`
	ID      string    `cbor:"2,keyasint" json:"token_id"`
	Cluster string    `cbor:"3,keyasint" json:"cluster_id"`
	Role    string    `cbor:"4,keyasint" json:"role"`
	User    string    `cbor:"5,keyasint,omitempty" json:"user,omitempty"`
	Expires time.Time `cbor:"6,keyasint" json:"expires"`
}

// HTTPAccess is the answer to QueryHTTP: the peer's HTTP address, its token, and the file that
// holds the token.
type HTTPAccess struct {
	Addr  string `cbor:"1,keyasint" json:"addr"`
	Token string `cbor:"2,keyasint" json:"token"`
	File  string `cbor:"3,keyasint" json:"token_file"`
	// Page is the address of the dashboard, for a browser on this machine.
	Page string `cbor:"4,keyasint,omitempty" json:"page,omitempty"`
}

// Revoked is the answer to QueryRevoke.
type Revoked struct {
	PeerID  string `cbor:"1,keyasint" json:"peer_id"`
	Cluster string `cbor:"2,keyasint" json:"cluster_id"`
	Epoch   uint64 `cbor:"3,keyasint" json:"epoch"` // of the deny list
	Denied  int    `cbor:"4,keyasint" json:"denied"`

	// Token is set in place of PeerID if a join token was revoked.
	Token string `cbor:"5,keyasint,omitempty" json:"token_id,omitempty"`
}

// MemberRow is one peer that is or was a member of the cluster.
type MemberRow struct {
	PeerID string    `cbor:"1,keyasint" json:"peer_id"`
	Role   string    `cbor:"2,keyasint" json:"role"`
	State  string    `cbor:"3,keyasint" json:"state"`                          // SELF, CONNECTED, EXPELLED
	Until  time.Time `cbor:"4,keyasint,omitempty" json:"valid_until,omitzero"` // of its certificate
	Since  time.Time `cbor:"5,keyasint,omitempty" json:"expelled,omitzero"`
	User   string    `cbor:"6,keyasint,omitempty" json:"user,omitempty"`
	// Token is the ID of the token that it joined by. A row without PeerID is a token that is REVOKED,
	// or EXPELLED with all who joined by it.
	Token string `cbor:"7,keyasint,omitempty" json:"token_id,omitempty"`
}
