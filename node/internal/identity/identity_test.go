package identity

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
)

// holderOfAKey makes a peer that has admitted itself to the cluster of this user's peers in dir.
func holderOfAKey(t *testing.T, dir string) *Peer {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	o, err := member.Open(t.Context(), member.OpenConfig{
		Key: key, Dir: t.TempDir(), LoopbackDir: dir, Role: member.RolePeer,
	})
	if err != nil {
		t.Fatal(err)
	}
	return &Peer{Key: key, ID: o.Peer().String(), Membership: o}
}

func TestOnlyASignedOriginMakesAJobOwn(t *testing.T) {
	dir := t.TempDir() + "/ours"
	here, holder, outsider := holderOfAKey(t, dir), holderOfAKey(t, dir), holderOfAKey(t, t.TempDir()+"/theirs")
	job := model.NewJobID()
	signed := func(by *Peer, id model.JobID, detached bool) *wire.Origin {
		o, err := by.SignOrigin(id, detached)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}
	authority, err := member.LoopbackAuthority(dir)
	if err != nil {
		t.Fatal(err)
	}
	id, _ := peer.Decode(outsider.ID)
	plain, err := authority.Issue(id, member.RolePeer, time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	invited, borrowed := signed(outsider, job, false), signed(outsider, job, false)
	invited.Certificate, borrowed.Certificate = plain.Bytes(), holder.Membership.Certificate().Bytes()
	const follower = "another peer"
	for name, c := range map[string]struct {
		info  wire.JobInfo
		owner string
		own   bool
	}{
		"a holder's":           {wire.JobInfo{Origin: signed(holder, job, false)}, holder.ID, true},
		"after a failover":     {wire.JobInfo{Origin: signed(holder, job, true), Detached: true}, follower, true},
		"from its own log":     {wire.JobInfo{Origin: signed(here, job, true), Detached: true}, here.ID, true},
		"only named":           {wire.JobInfo{BelongsTo: holder.ID}, holder.ID, false},
		"an invited member's":  {wire.JobInfo{Origin: invited, BelongsTo: holder.ID}, outsider.ID, false},
		"another cluster's":    {wire.JobInfo{Origin: signed(outsider, job, false)}, outsider.ID, false},
		"a copied certificate": {wire.JobInfo{Origin: borrowed}, outsider.ID, false},
		"another job's origin": {wire.JobInfo{Origin: signed(holder, model.NewJobID(), false)}, holder.ID, false},
		"passed on":            {wire.JobInfo{Origin: signed(holder, job, false)}, follower, false},
		"called detached":      {wire.JobInfo{Origin: signed(holder, job, false), Detached: true}, follower, false},
	} {
		if got := here.IsOwn(job, &c.info, c.owner); got != c.own {
			t.Errorf("%s: own is %v", name, got)
		}
	}
}
