package member

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Limits of join tokens.
const (
	// DefaultTokenTTL is the default time during which machines can join by a token.
	DefaultTokenTTL = 90 * day
	// MaxTokenTTL is the longest such time.
	MaxTokenTTL = 731 * day

	tokenKind    = "token"
	grantWords   = "raygo grant of a token 1\x00" // before what is signed
	maxGrant     = 384
	tokenIDBytes = 10 // of the public key's hash
)

// Errors about tokens.
var (
	// ErrToken is wrapped by errors about the text of a token.
	ErrToken        = errors.New("this is not a whole raygo join token")
	ErrTokenExpired = errors.New("the join token has expired")
	ErrTokenRevoked = errors.New("the join token was revoked")
)

// Grant is the public half of a token. In it the cluster's key says what the holders of the token's
// secret may become, and until when.
type Grant struct {
	Key             []byte // the public key of the token's secret
	Admission       []byte // the public admission key
	Role            Role
	User            string    // "" for none
	Issued, Expires time.Time // whole seconds
	Sig             []byte    // the cluster's, over all of the above
}

// wireGrant is the encoding, version 1.
type wireGrant struct {
	Key       []byte `cbor:"1,keyasint"`
	Admission []byte `cbor:"2,keyasint"`
	Role      string `cbor:"3,keyasint"`
	User      string `cbor:"4,keyasint,omitempty"`
	Issued    int64  `cbor:"5,keyasint"` // seconds since 1970
	Expires   int64  `cbor:"6,keyasint"`
	Sig       []byte `cbor:"7,keyasint,omitempty"`
}

// ID names the token in lists and commands: 16 letters and digits. It is no secret.
func (g Grant) ID() string {
	h := sha256.Sum256(g.Key)
	return clusterIDText.EncodeToString(h[:tokenIDBytes])
}

// IsTokenID reports whether s has the form of a token's ID.
func IsTokenID(s string) bool {
	b, err := clusterIDText.DecodeString(s)
	return err == nil && len(b) == tokenIDBytes && clusterIDText.EncodeToString(b) == s
}

func (g Grant) bytes() []byte {
	return encode(wireGrant{
		Key: g.Key, Admission: g.Admission, Role: string(g.Role), User: g.User,
		Issued: g.Issued.Unix(), Expires: g.Expires.Unix(), Sig: g.Sig,
	})
}

func (g Grant) signed() []byte {
	g.Sig = nil
	return append([]byte(grantWords), g.bytes()...)
}

func (g Grant) verify(clusterPub []byte) error {
	if !ed25519.Verify(clusterPub, g.signed(), g.Sig) {
		return ErrSignature
	}
	return nil
}

// parseGrant checks a grant's form, not its signature.
func parseGrant(b []byte) (*Grant, error) {
	var w wireGrant
	if err := decode(b, maxGrant, &w); err != nil {
		return nil, err
	}
	role, err := ParseRole(w.Role)
	if err == nil && w.User != "" {
		err = CheckUser(w.User)
	}
	switch {
	case err != nil:
		return nil, err
	case len(w.Key) != ed25519.PublicKeySize || len(w.Admission) != ed25519.PublicKeySize:
		return nil, errors.New("its keys have the wrong size")
	case w.Issued < 0 || w.Expires < w.Issued || w.Expires > maxSeconds:
		return nil, errors.New("its expiry is not a time")
	}
	return &Grant{
		Key: w.Key, Admission: w.Admission, Role: role, User: w.User,
		Issued: time.Unix(w.Issued, 0), Expires: time.Unix(w.Expires, 0), Sig: w.Sig,
	}, nil
}

// Token lets any number of machines become members until it expires. It is a secret: whoever has its
// text can use it.
type Token struct {
	Grant
	ClusterPub []byte
	Addrs      []string // multiaddrs with /p2p/ of members; there may be none

	secret []byte // seed of Grant.Key
}

// wireToken is the encoding, version 1.
type wireToken struct {
	ClusterPub []byte   `cbor:"1,keyasint"`
	Secret     []byte   `cbor:"2,keyasint"`
	Grant      []byte   `cbor:"3,keyasint"`
	Addrs      [][]byte `cbor:"4,keyasint,omitempty"`
}

// NewToken signs a join token; a ttl of 0 is DefaultTokenTTL. Nothing is stored.
func (a *Authority) NewToken(user string, role Role, ttl time.Duration, now time.Time, addrs []string) (Token, error) {
	if ttl == 0 {
		ttl = DefaultTokenTTL
	}
	_, err := ParseRole(string(role))
	if err == nil && user != "" {
		err = CheckUser(user)
	}
	if err == nil && (ttl < time.Second || ttl > MaxTokenTTL) {
		err = fmt.Errorf("a lifetime of %s is not between a second and %d days", ttl, MaxTokenTTL/day)
	}
	for _, s := range addrs {
		if err == nil {
			_, err = parseMemberAddr(s)
		}
	}
	if err != nil {
		return Token{}, fmt.Errorf("make a token: %w", err)
	}
	pub, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return Token{}, fmt.Errorf("make a token: %w", err)
	}
	g := Grant{
		Key: pub, Admission: a.admission().public(), Role: role, User: user,
		Issued: time.Unix(now.Unix(), 0), Expires: time.Unix(now.Add(ttl).Unix(), 0),
	}
	g.Sig = ed25519.Sign(a.key, g.signed())
	addrs = reachable(addrs)
	return Token{
		Grant: g, ClusterPub: a.Public(), Addrs: addrs[:min(len(addrs), maxInviteAddrs)], secret: key.Seed(),
	}, nil
}

// ClusterID names the cluster that the token is for.
func (t Token) ClusterID() string { return ClusterID(t.ClusterPub) }

// String is the text that ParseToken reads. It has the secret in it.
func (t Token) String() string {
	return toText(tokenKind, wireToken{
		ClusterPub: t.ClusterPub, Secret: t.secret, Grant: t.bytes(), Addrs: packAddrs(t.Addrs),
	})
}

// LogValue keeps the secret out of logs.
func (t Token) LogValue() slog.Value {
	return slog.GroupValue(slog.String("id", t.ID()), slog.String("role", string(t.Role)),
		slog.String("user", t.User), slog.Time("expires", t.Expires))
}

// IsToken reports whether a text is meant as a token, and not as an invite.
func IsToken(text string) bool {
	_, ok := findText(tokenKind, text)
	return ok
}

// ParseToken reads a token's text as people paste and save it, and checks the cluster's signature.
func ParseToken(text string) (Token, error) {
	var w wireToken
	err := fromText(tokenKind, text, &w)
	var t Token
	if err == nil {
		t, err = w.token()
	}
	if err != nil {
		return Token{}, fmt.Errorf("%w: %w", ErrToken, err)
	}
	return t, nil
}

func (w wireToken) token() (Token, error) {
	if len(w.ClusterPub) != ed25519.PublicKeySize || len(w.Secret) != ed25519.SeedSize {
		return Token{}, errors.New("its keys have the wrong size")
	}
	g, err := parseGrant(w.Grant)
	if err != nil {
		return Token{}, err
	}
	if err := g.verify(w.ClusterPub); err != nil {
		return Token{}, err
	}
	addrs, err := unpackAddrs(w.Addrs)
	return Token{Grant: *g, ClusterPub: w.ClusterPub, Addrs: addrs, secret: w.Secret}, err
}

// certify signs a provisional certificate for a peer. It ends with the token.
func (t Token) certify(p peer.ID, now time.Time) (Certificate, error) {
	if !now.Before(t.Expires) {
		return Certificate{}, fmt.Errorf("%w (on %s): create another with 'raygo cluster token'",
			ErrTokenExpired, date(t.Expires))
	}
	c := Certificate{Cluster: t.ClusterID(), Peer: p, Role: t.Role, User: t.User, Token: t.ID()}.like(now, t.Expires)
	c.Grant = &t.Grant
	c.Sig = ed25519.Sign(ed25519.NewKeyFromSeed(t.secret), c.signed())
	return c, nil
}
