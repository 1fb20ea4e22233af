package member

import (
	"testing"
	"time"
)

// Whose a machine is goes from its invite into its first certificate and into those
// after it. That it holds the cluster's key only who holds it can say of itself.
func TestWhoseAMemberIs(t *testing.T) {
	a := testAuthority(1)
	m := enter(t, a, 11, RolePeer)
	h := listen(t, m, transports["tcp"])
	dir := t.TempDir()
	inv, err := invitingFrom(t, dir, a, m, h).NewFor("ann", RoleClient, 0)
	if err != nil {
		t.Fatal(err)
	}
	invitingFrom(t, dir, a, m, h) // as after a restart
	key, id := testKey(t, 31)
	pub, cert, _, err := Join(t.Context(), inv, key)
	if err != nil {
		t.Fatal(err)
	}
	if cert.Identity() != "user ann" || cert.Governs {
		t.Errorf("the newcomer is %+v", cert)
	}
	if alone := issue(t, a, id, RolePeer, 0, time.Now()); alone.Identity() != id.String() {
		t.Errorf("who has no user stands for %q", alone.Identity())
	}

	cert.Governs = true // as of one that had the key once
	if cert, err = a.issue(cert, 0, time.Now()); err != nil {
		t.Fatal(err)
	}
	joined, err := New(key, pub, cert)
	if err != nil {
		t.Fatal(err)
	}
	g := listen(t, joined, transports["tcp"])
	if err := reach(t, g, h); err != nil {
		t.Fatal(err)
	}
	keep(t, h, m, a, nil)
	eventually(t, "the member has heard who renews", func() bool {
		known, _ := g.Peerstore().SupportsProtocols(h.ID(), RenewProtocol)
		return len(known) > 0
	})
	if err := keep(t, g, joined, nil, nil).RenewNow(t.Context()); err != nil {
		t.Fatal(err)
	}
	if next := joined.Certificate(); next.Serial == cert.Serial || next.User != "ann" || next.Governs {
		t.Errorf("the next certificate: %+v", next)
	}

	cert, err = a.issue(cert, time.Hour, time.Now().Add(-2*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	if cert, err = Rejoin(t.Context(), key, pub, cert, addrsOf(h)); err != nil || cert.User != "ann" || cert.Governs {
		t.Errorf("who comes back after a while: %+v, %v", cert, err)
	}
}

func TestNamesOfUsers(t *testing.T) {
	for name, good := range map[string]bool{
		"ann": true, "Ann.B_2@example.org": true, "": false, "a b": false, "ä": false,
		string(make([]byte, maxUser+1)): false,
	} {
		if err := CheckUser(name); (err == nil) != good {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestOnlyTheUserOfAPeerSharesItsJobs(t *testing.T) {
	_, first := testKey(t, 11)
	_, other := testKey(t, 12)
	caller := func(user string, role Role) Caller {
		return Certificate{Peer: other, Role: role, User: user, Token: "any"}.Caller()
	}
	if err := CheckUser(UserOf(first.String())); err != nil {
		t.Fatal(err)
	}
	mine, withoutKey := caller(UserOf(first.String()), RolePeer), Caller{Identity: first.String()}
	if !mine.MayUse(first.String()) || !withoutKey.MayUse(mine.Identity) || !mine.IsClusters() || mine.HasKey {
		t.Errorf("the first machine and %+v are not one user", mine)
	}
	if mine.MayUse(other.String()) || mine.MayUse("user "+ClusterUser) || mine.MayUse("") {
		t.Errorf("%+v may use the jobs of others", mine)
	}
	for _, c := range []Caller{
		{}, caller("", RolePeer), caller(ClusterUser, RolePeer), caller(first.String(), RolePeer),
		caller(UserOf(other.String()), RolePeer), caller(UserOf(first.String()), RoleRead),
	} {
		if c.MayUse(first.String()) || c.MayUse(mine.Identity) {
			t.Errorf("%+v has gained a right", c)
		}
	}
	if caller("cluster.ann", RolePeer).IsClusters() {
		t.Error("an ordinary name shares the cluster's actors")
	}
}
