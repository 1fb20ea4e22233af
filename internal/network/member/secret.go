package member

import (
	"bytes"
	"crypto/ed25519"
	"fmt"

	"golang.org/x/crypto/argon2"
)

// Bounds on the length of a secret that a cluster's key is derived from. Whoever dials a peer learns the cluster's ID,
// and can test guesses against that without asking anybody.
const (
	MinSecret = 32
	MaxSecret = 4096
)

// The cost of one guess is RFC 9106's choice for machines with little memory. The salt is fixed, since machines that
// have never met must arrive at one key. A change of any of these would split every such cluster.
const (
	secretSalt   = "raygo cluster key from a secret 1"
	secretPasses = 3
	secretMemory = 64 << 10 // KiB
	secretLanes  = 4
)

// derivedHeader marks the PEM block of a derived key. Earlier releases ignore it.
const derivedHeader = "Derived-By"

// DeriveAuthority returns the key of the cluster whose machines share a secret, such as Ray's token.
func DeriveAuthority(secret []byte) (*Authority, error) {
	size := len(secret)
	secret = bytes.TrimSpace(bytes.TrimPrefix(secret, []byte("\ufeff")))
	isOdd := func(r rune) bool { return r < ' ' || r > '~' }
	switch {
	case len(secret) < MinSecret:
		return nil, fmt.Errorf("the secret is short enough to guess: it needs %d characters or more, "+
			"as from 'openssl rand -hex 32'", MinSecret)
	case size > MaxSecret || bytes.ContainsFunc(secret, isOdd):
		return nil, fmt.Errorf("the secret is not one line of up to %d ASCII characters", MaxSecret)
	}
	seed := argon2.IDKey(secret, []byte(secretSalt), secretPasses, secretMemory, secretLanes, ed25519.SeedSize)
	return &Authority{key: ed25519.NewKeyFromSeed(seed), isDerived: true}, nil
}

// IsDerived reports whether there is a key, and it comes from a secret. Its cluster may then run already, however
// new the key's file is.
func (a *Authority) IsDerived() bool { return a != nil && a.isDerived }
