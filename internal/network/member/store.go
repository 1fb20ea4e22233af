package member

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/format"
)

// Files of a Store, each mode 0600.
const (
	joinedFile    = "certificate"
	deniedFile    = "denied"
	invitesFile   = "invites"
	rivalsFile    = "denied-also"
	admissionFile = "admission"

	// joinedVersion is the newest version of joinedFile. The other files have version 1. A file's kind is its name.
	joinedVersion = 2

	maxJoinedFile  = 16 << 10
	maxInvitesFile = 256 << 10
)

// Store keeps a peer's membership in a directory that only its user may enter.
type Store struct {
	dir string
}

// Joined is what a peer keeps of a cluster that it is a member of.
type Joined struct {
	ClusterPub []byte
	Cert       Certificate
	Addrs      []string // of the members that admitted it
}

// wireJoined is the form of the file. In version 2 the certificate may name a token or last longer.
type wireJoined struct {
	ClusterPub []byte   `cbor:"1,keyasint"`
	Cert       []byte   `cbor:"2,keyasint"`
	Addrs      []string `cbor:"3,keyasint"`
}

// OpenStore uses a directory, which is made if need be.
func OpenStore(dir string) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create a directory for the membership: %w", err)
	}
	return &Store{dir: dir}, nil
}

// HasJoined reports whether a directory keeps the membership of an earlier run.
func HasJoined(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, joinedFile))
	return err == nil
}

// Kept loads the membership that a directory keeps, like Store.Joined, and writes nothing there.
func Kept(dir string) (Joined, error) { return (&Store{dir: dir}).Joined() }

func (s *Store) path(name string) string { return filepath.Join(s.dir, name) }

// Joined loads the saved membership, or returns fs.ErrNotExist. It checks the certificate's
// signature but not its expiry.
func (s *Store) Joined() (Joined, error) {
	b, err := readVersioned(s.path(joinedFile), joinedFile, joinedVersion, maxJoinedFile)
	if err != nil {
		return Joined{}, fmt.Errorf("read the kept membership: %w", err)
	}
	var w wireJoined
	var cert Certificate
	if err = decode(b, maxJoinedFile, &w); err == nil {
		cert, err = ParseCertificate(w.Cert)
	}
	if err == nil {
		err = cert.verifySignature(w.ClusterPub)
	}
	if err != nil {
		return Joined{}, damaged("the kept membership",
			s.path(joinedFile), "join the cluster with a new invite: raygo-peer --join INVITE", err)
	}
	return Joined{ClusterPub: w.ClusterPub, Cert: cert, Addrs: w.Addrs}, nil
}

// SaveJoined replaces the saved membership.
func (s *Store) SaveJoined(j Joined) error {
	addrs := append([]string{}, j.Addrs[:min(len(j.Addrs), maxInviteAddrs)]...)
	b := encode(wireJoined{ClusterPub: j.ClusterPub, Cert: j.Cert.Bytes(), Addrs: addrs})
	if !j.Cert.firstForm() {
		b = append(format.Header(joinedFile, joinedVersion), b...)
	}
	if err := replaceSecret(s.path(joinedFile), b); err != nil {
		return fmt.Errorf("keep the membership: %w", err)
	}
	return nil
}

// saveCertificate replaces the saved certificate and keeps the addresses.
func (s *Store) saveCertificate(clusterPub []byte, cert Certificate) error {
	j, err := s.Joined()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return s.SaveJoined(Joined{ClusterPub: clusterPub, Cert: cert, Addrs: j.Addrs})
}

// saveWithoutKey saves the certificate with which a key holder, whose own is given, stays a member
// when it starts without the key. A membership of another cluster, or one that cannot be read, stays.
func (s *Store) saveWithoutKey(a *Authority, own Certificate, ttl time.Duration, now time.Time) error {
	j, err := s.Joined()
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case j.Cert.Cluster != own.Cluster:
		return nil
	}
	// A peer that came by a token shares the cluster's names by that, and has to after it has had the key too.
	cert, err := a.issue(Certificate{Peer: own.Peer, Role: own.Role, User: j.Cert.User, Token: j.Cert.Token}, ttl, now)
	if err != nil {
		return err
	}
	return s.SaveJoined(Joined{ClusterPub: a.Public(), Cert: cert, Addrs: j.Addrs})
}

// admission loads the cluster's admission key, or returns nil.
func (s *Store) admission(clusterPub []byte) (*admission, error) {
	b, err := readVersioned(s.path(admissionFile), admissionFile, 1, maxKeyFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read the kept admission key: %w", err)
	}
	key, err := parseAdmission(b, clusterPub)
	if err != nil && !errors.Is(err, ErrCluster) {
		return nil, damaged("the kept admission key", s.path(admissionFile),
			"start again: other members will send their copy", err)
	}
	return key, nil
}

func (s *Store) saveAdmission(key *admission) error {
	b := append(format.Header(admissionFile, 1), encode(key)...)
	if err := replaceSecret(s.path(admissionFile), b); err != nil {
		return fmt.Errorf("keep the admission key: %w", err)
	}
	return nil
}

// rivals loads the cluster's deny lists that count besides the one in force.
func (s *Store) rivals(clusterPub []byte) (lists []DenyList, err error) {
	b, err := readVersioned(s.path(rivalsFile), rivalsFile, 1, maxShareFrame)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read the kept deny lists: %w", err)
	}
	const remedy = "start again: other members will send their copy"
	var all [][]byte
	if err := decode(b, maxShareFrame, &all); err != nil {
		return nil, damaged("the kept deny lists", s.path(rivalsFile), remedy, err)
	}
	for _, b := range all {
		d, err := ParseDenyList(b)
		if err == nil && d.Cluster != ClusterID(clusterPub) {
			continue
		}
		if err == nil {
			err = d.Verify(clusterPub)
		}
		if err != nil {
			return nil, damaged("the kept deny lists", s.path(rivalsFile), remedy, err)
		}
		lists = append(lists, d)
	}
	return lists, nil
}

// saveRivals replaces those lists. If there are none, and never were, there is no file.
func (s *Store) saveRivals(all [][]byte) error {
	if _, err := os.Stat(s.path(rivalsFile)); len(all) == 0 && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := replaceSecret(s.path(rivalsFile), append(format.Header(rivalsFile, 1), encode(all)...)); err != nil {
		return fmt.Errorf("keep the deny lists: %w", err)
	}
	return nil
}

// DenyList loads the cluster's saved deny list. It returns an empty list if there is none.
func (s *Store) DenyList(clusterPub []byte) (DenyList, error) {
	none := DenyList{Cluster: ClusterID(clusterPub)}
	b, err := readVersioned(s.path(deniedFile), deniedFile, 1, maxDenyList)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return none, nil
	case err != nil:
		return none, fmt.Errorf("read the kept deny list: %w", err)
	}
	d, err := ParseDenyList(b)
	if err == nil && d.Cluster != none.Cluster {
		return none, nil // of a cluster that the peer was in before
	}
	if err == nil {
		err = d.Verify(clusterPub)
	}
	if err != nil {
		return none, damaged("the kept deny list",
			s.path(deniedFile), "start again: it gets the list from other members; "+
				"if a peer is missing from it, repeat 'raygo cluster revoke'", err)
	}
	return d, nil
}

// SaveDenyList replaces the list that was saved.
func (s *Store) SaveDenyList(d DenyList) error {
	if err := replaceSecret(s.path(deniedFile), d.Bytes()); err != nil {
		return fmt.Errorf("keep the deny list: %w", err)
	}
	return nil
}

// invited records an invite made here. It holds only the public half of the secret, so a stolen
// file admits nobody.
type invited struct {
	pub     string // the secret's public key, 32 bytes
	role    Role
	user    string // the user that the newcomer will belong to, or ""
	expires time.Time
	usedBy  peer.ID // or ""
}

// grant returns the certificate fields for the peer that used the invite.
func (v invited) grant() Certificate {
	return Certificate{Peer: v.usedBy, Role: v.role, User: v.user}
}

// wireInvites is the form of the file, version 1.
type wireInvites struct {
	Cluster string        `cbor:"1,keyasint"`
	Invites []wireInvited `cbor:"2,keyasint"`
}

type wireInvited struct {
	Pub     []byte `cbor:"1,keyasint"`
	Role    string `cbor:"2,keyasint"`
	Expires int64  `cbor:"3,keyasint"`
	UsedBy  []byte `cbor:"4,keyasint,omitempty"`
	User    string `cbor:"5,keyasint,omitempty"`
}

// invites loads the saved invites of a cluster.
func (s *Store) invites(cluster string) (map[string]invited, error) {
	all := map[string]invited{}
	b, err := readVersioned(s.path(invitesFile), invitesFile, 1, maxInvitesFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return all, nil
	case err != nil:
		return nil, fmt.Errorf("read the kept invites: %w", err)
	}
	var w wireInvites
	const remedy = "create the unused invites again: raygo cluster invite"
	if err := decode(b, maxInvitesFile, &w); err != nil {
		return nil, damaged("the kept invites", s.path(invitesFile), remedy, err)
	}
	if w.Cluster != cluster {
		return all, nil
	}
	for _, i := range w.Invites {
		role, err := ParseRole(i.Role)
		if err != nil {
			return nil, damaged("the kept invites", s.path(invitesFile), remedy, err)
		}
		all[string(i.Pub)] = invited{
			pub: string(i.Pub), role: role, user: i.User, expires: time.Unix(i.Expires, 0), usedBy: peer.ID(i.UsedBy),
		}
	}
	return all, nil
}

// saveInvites replaces the saved invites.
func (s *Store) saveInvites(cluster string, all []invited) error {
	w := wireInvites{Cluster: cluster, Invites: []wireInvited{}}
	for _, i := range all {
		w.Invites = append(w.Invites, wireInvited{
			Pub: []byte(i.pub), Role: string(i.role), Expires: i.expires.Unix(), UsedBy: []byte(i.usedBy), User: i.user,
		})
	}
	if err := replaceSecret(s.path(invitesFile), encode(w)); err != nil {
		return fmt.Errorf("keep the invites: %w", err)
	}
	return nil
}
