package member

// Caller is the identity on whose behalf something is asked. The zero Caller is nobody: a reader,
// a task, or somebody who asks through another member.
//
// A job belongs to the identity that submitted it, whichever peer owns it later. Only that identity
// and holders of the cluster's key may read its values and output, cancel it or attach to it.
type Caller struct {
	Identity string
	HasKey   bool // it holds the cluster's key
}

// Caller is the identity that the certificate's holder acts as.
func (c Certificate) Caller() Caller {
	if !c.Role.Allows(RoleClient) {
		return Caller{}
	}
	return Caller{Identity: c.Identity(), HasKey: c.Governs}
}

// MayUse reports whether the caller may use what belongs to an identity.
func (c Caller) MayUse(identity string) bool {
	return c.HasKey || c.Identity != "" && c.Identity == identity
}

// User names whose actors' names the caller shares. The holders of the cluster's key may use each other's
// jobs, so they are one user.
func (c Caller) User() string {
	if c.HasKey {
		return "key holder" // no identity: a peer's ID has no space, and a user's begins with "user"
	}
	return c.Identity
}
