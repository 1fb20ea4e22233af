package member

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"
	"slices"
	"time"
)

const (
	// admissionWords precedes what is signed, so that the signature is valid for nothing else.
	admissionWords = "raygo admission key 1\x00"
	maxAdmission   = 256
	// renewGain is by how much a certificate must outlast the present one to be worth issuing.
	renewGain = 24 * time.Hour
)

// admission is the key with which members confirm that a newcomer came while its token was valid.
// Every member of role peer gets it from another. Without a token's signature it admits nobody.
type admission struct {
	Cluster string `cbor:"1,keyasint"`
	Seed    []byte `cbor:"2,keyasint"`
	Sig     []byte `cbor:"3,keyasint"` // the cluster's, over the public key
}

// admission derives the admission key, so that all holders of the cluster's key have the same.
func (a *Authority) admission() *admission {
	k := &admission{
		Cluster: a.ClusterID(), Seed: must(hkdf.Key(sha256.New, a.key.Seed(), nil, admissionWords, ed25519.SeedSize)),
	}
	k.Sig = ed25519.Sign(a.key, k.signed())
	return k
}

func (k *admission) public() []byte {
	return ed25519.NewKeyFromSeed(k.Seed).Public().(ed25519.PublicKey)
}

func (k *admission) signed() []byte { return slices.Concat([]byte(admissionWords), k.public()) }

// parseAdmission reads an admission key. It returns ErrCluster for that of another cluster.
func parseAdmission(b, clusterPub []byte) (*admission, error) {
	var k admission
	if err := decode(b, maxAdmission, &k); err != nil {
		return nil, err
	}
	switch {
	case k.Cluster != ClusterID(clusterPub):
		return nil, ErrCluster
	case len(k.Seed) != ed25519.SeedSize:
		return nil, errors.New("the key has the wrong size")
	case !ed25519.Verify(clusterPub, k.signed(), k.Sig):
		return nil, ErrSignature
	}
	return &k, nil
}

// admit countersigns a provisional certificate. The result outlasts the token by DefaultTTL.
func (k *admission) admit(provisional Certificate, now time.Time) Certificate {
	c := provisional.like(now, provisional.Grant.Expires.Add(DefaultTTL))
	c.Basis = &provisional
	c.Sig = ed25519.Sign(ed25519.NewKeyFromSeed(k.Seed), c.signed())
	return c
}

// admissionKey returns the admission key, or nil.
func (m *Membership) admissionKey() *admission {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.admission
}

// setAdmissionKey stores the admission key, and reports whether this peer had none before.
func (m *Membership) setAdmissionKey(k *admission) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	first := m.admission == nil
	m.admission = k
	return first
}
