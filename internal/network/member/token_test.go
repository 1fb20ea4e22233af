package member

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/raygo/raygo/internal/format"
)

func testToken(t testing.TB, a *Authority, r Role, ttl time.Duration, now time.Time) Token {
	t.Helper()
	token, err := a.NewToken("ada", r, ttl, now, nil)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// chains has a certificate of each chain that a token begins, for peer 21, and one that 21 delegates to 22.
type chains struct {
	token                            Token
	provisional, admitted, delegated Certificate
}

func newChains(t testing.TB, a *Authority, now time.Time) (c chains) {
	t.Helper()
	key, p := testKey(t, 21)
	_, q := testKey(t, 22)
	c.token = testToken(t, a, RoleClient, time.Hour, now)
	c.provisional = must(c.token.certify(p, now))
	c.admitted = a.admission().admit(c.provisional, now)
	c.delegated = must(c.admitted.delegate(key, q, now))
	return c
}

func TestChainsLastAsLongAsTheirSignersAllow(t *testing.T) {
	a, now := testAuthority(1), time.Now()
	c := newChains(t, a, now)
	for name, want := range map[string]struct {
		cert  Certificate
		lasts time.Duration
	}{
		"provisional": {c.provisional, time.Hour},
		"admitted":    {c.admitted, time.Hour + DefaultTTL},
		"delegated":   {c.delegated, time.Hour + DefaultTTL},
	} {
		cert, err := ParseCertificate(want.cert.Bytes())
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := cert.Verify(a.Public(), now.Add(want.lasts-time.Minute)); err != nil {
			t.Errorf("%s, before its end: %v", name, err)
		}
		if err := cert.Verify(a.Public(), now.Add(want.lasts)); !errors.Is(err, ErrExpired) {
			t.Errorf("%s, at its end: %v", name, err)
		}
		if got := cert.Caller(); got != (Caller{Identity: "user ada"}) || cert.Token != c.token.ID() {
			t.Errorf("%s acts as %+v, by token %q", name, got, cert.Token)
		}
	}
}

// Each signer signs more than it may, with its real key.
func TestNoSignerGivesMoreThanItHas(t *testing.T) {
	a, now := testAuthority(1), time.Now()
	c := newChains(t, a, now)
	memberKey, _ := testKey(t, 21)
	_, stranger := testKey(t, 23)
	byToken := ed25519.NewKeyFromSeed(c.token.secret)
	changes := map[string]func(*Certificate){
		"role":        func(c *Certificate) { c.Role = RolePeer },
		"user":        func(c *Certificate) { c.User = "bob" },
		"no token":    func(c *Certificate) { c.Token = "" },
		"key holder":  func(c *Certificate) { c.Governs = true },
		"longer":      func(c *Certificate) { c.NotAfter = c.NotAfter.Add(time.Second) },
		"no chain":    func(c *Certificate) { c.Grant, c.Basis = nil, nil },
		"other grant": func(x *Certificate) { x.Grant = new(testToken(t, testAuthority(2), RoleClient, 0, now).Grant) },
	}
	for signer, s := range map[string]struct {
		cert Certificate
		key  ed25519.PrivateKey
	}{
		"token":         {c.provisional, byToken},
		"admission key": {c.admitted, ed25519.NewKeyFromSeed(a.admission().Seed)},
		"client":        {c.delegated, must(memberKey.Raw())},
	} {
		for name, change := range changes {
			cert := s.cert
			change(&cert)
			cert.Sig = ed25519.Sign(s.key, cert.signed())
			if err := cert.Verify(a.Public(), now); !errors.Is(err, ErrSignature) {
				t.Errorf("the %s signs %q: %v", signer, name, err)
			}
		}
	}
	selfAdmitted := c.admitted
	selfAdmitted.Sig = ed25519.Sign(byToken, selfAdmitted.signed())
	withoutToken := c.provisional
	withoutToken.Peer = stranger
	passedOn := c.delegated
	passedOn.Peer, passedOn.Basis = stranger, &c.delegated
	delegateKey, _ := testKey(t, 22)
	passedOn.Sig = must(delegateKey.Sign(passedOn.signed()))
	for name, cert := range map[string]Certificate{
		"a token countersigns":            selfAdmitted,
		"an admission without a token":    a.admission().admit(withoutToken, now),
		"a delegate that delegates again": passedOn,
	} {
		if err := cert.Verify(a.Public(), now); !errors.Is(err, ErrSignature) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAnExpiredTokenCannotBeBackdated(t *testing.T) {
	a, then := testAuthority(1), time.Now().Add(-2*time.Hour)
	m := enter(t, a, 11, RolePeer)
	m.setAdmissionKey(a.admission())
	must(NewInviter(InviterConfig{Authority: a, Membership: m, Store: must(OpenStore(t.TempDir()))}))
	cert := newChains(t, a, then).provisional
	if err := m.Check(cert.Peer, cert); !errors.Is(err, ErrExpired) {
		t.Errorf("a handshake: %v", err)
	}
	if _, err := m.readmit(cert); !errors.Is(err, ErrTokenExpired) {
		t.Errorf("a key holder that is asked: %v", err)
	}
}

func TestRevocationFollowsTheChain(t *testing.T) {
	a, now := testAuthority(1), time.Now()
	c := newChains(t, a, now)
	renewed := must(a.issue(c.admitted.renewable(), 0, now))
	id := c.token.ID()
	for name, want := range map[string]struct {
		entry   Denied
		refused [4]bool // provisional, admitted, renewed, delegated
	}{
		"the token":       {Denied{Peer: tokenEntry(revokedToken, id)}, [4]bool{true, false, false, false}},
		"and its members": {Denied{Peer: tokenEntry(revokedMembers, id)}, [4]bool{true, true, true, true}},
		"the client":      {Denied{Peer: c.admitted.Peer}, [4]bool{true, true, true, true}},
	} {
		m := enter(t, a, 11, RolePeer)
		if err := m.Deny(must(ParseDenyList(must(a.Deny(DenyList{}, now, want.entry.Peer)).Bytes()))); err != nil {
			t.Fatal(err)
		}
		for i, cert := range []Certificate{c.provisional, c.admitted, renewed, c.delegated} {
			if err := m.Check(cert.Peer, cert); (err != nil) != want.refused[i] {
				t.Errorf("%s is revoked, certificate %d: %v", name, i, err)
			}
		}
	}
}

func TestWarningsComeWeeksAhead(t *testing.T) {
	a, now := testAuthority(1), time.Now()
	_, p := testKey(t, 21)
	direct := issue(t, a, p, RolePeer, 0, now)
	byToken := a.admission().admit(must(testToken(t, a, RolePeer, 0, now).certify(p, now)), now)
	for _, c := range []struct {
		cert  Certificate
		after time.Duration
		want  string
	}{
		{direct, 59 * day, ""},
		{direct, 61 * day, "raygo cluster renew"},
		{direct, 91 * day, "membership expired"},
		{byToken, 59 * day, ""},
		{byToken, 61 * day, "join token " + byToken.Token + " expires"},
		{byToken, 91 * day, ""},
		{byToken, 151 * day, "raygo cluster renew"},
	} {
		got := strings.Join(c.cert.Warnings(now.Add(c.after)), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("after %d days: %q, want %q", c.after/day, got, c.want)
		}
	}
}

func TestTokensAreReadAsPeopleSaveThem(t *testing.T) {
	token := testToken(t, testAuthority(1), RolePeer, 0, time.Now())
	text := token.String()
	wide := []byte{0xff, 0xfe}
	for _, u := range utf16.Encode([]rune(text + "\r\n")) {
		wide = append(wide, byte(u), byte(u>>8))
	}
	for name, saved := range map[string]string{
		"byte order mark": "\ufeff" + text + "\r\n",
		"indented":        "    " + text[:60] + "\n\t" + text[60:] + "\n",
		"UTF-16":          string(wide),
		"in a variable":   "# for the lab\nRAYGO_JOIN='" + text + "'\n# the end\n",
		"fenced":          "```\n" + text + "\n```\n",
	} {
		if got, err := ParseToken(saved); err != nil || got.String() != text {
			t.Errorf("%s: %v", name, err)
		}
	}
	for saved, want := range map[string]string{
		text[:len(text)-2]: "copy all of it",
		text + "\n" + text: "there are two",
		strings.Replace(text, "token-1", "token-2", 1): "newer release",
	} {
		_, err := ParseToken(saved)
		if !errors.Is(err, ErrToken) || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), text[20:40]) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	var log strings.Builder
	slog.New(slog.NewTextHandler(&log, nil)).Info("x", "token", token)
	if strings.Contains(log.String(), "raygo-token") {
		t.Errorf("the log has the secret: %s", &log)
	}
}

func TestNewerFilesAreRefusedAndLeftAlone(t *testing.T) {
	key, _ := testKey(t, 21)
	token := testToken(t, testAuthority(1), RolePeer, 0, time.Now()).String()
	for _, kind := range []string{joinedFile, deniedFile, rivalsFile, admissionFile, keyKind} {
		cfg := OpenConfig{Key: key, Dir: t.TempDir(), Invite: token}
		file, newer := filepath.Join(cfg.Dir, kind), fmt.Sprintf("%swho knows", format.Header(kind, 9))
		if kind == keyKind {
			cfg.KeyFile = file
		}
		if err := os.WriteFile(file, []byte(newer), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(t.Context(), cfg); !errors.Is(err, format.ErrNewer) {
			t.Errorf("%s: %v", kind, err)
		}
		if b, _ := os.ReadFile(file); string(b) != newer {
			t.Errorf("%s became %q", kind, b)
		}
	}
}

func FuzzChain(f *testing.F) {
	a := testAuthority(1)
	c := newChains(f, a, time.Now())
	for _, cert := range []Certificate{c.provisional, c.admitted, c.delegated} {
		f.Add(cert.Bytes())
	}
	f.Add(encode(a.admission()))
	f.Add(encode(share{Certificate: c.admitted.Bytes()}))
	f.Add(encode(wireToken{ClusterPub: a.Public(), Secret: c.token.secret, Grant: c.token.bytes()}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if cert, err := ParseCertificate(b); err == nil && cert.verifySignature(testAuthority(2).Public()) == nil {
			t.Errorf("%x is a certificate of another cluster", b)
		} else if err == nil {
			_ = cert.verifySignature(a.Public())
		}
		_, _ = parseAdmission(b, a.Public())
		_ = decode(b, maxShareFrame, &share{})
		var w wireToken
		if decode(b, maxText, &w) == nil {
			_, _ = w.token()
		}
	})
}

func TestANewcomerSaysThatNobodyConfirmedItsToken(t *testing.T) {
	key, _ := testKey(t, 21)
	var out strings.Builder
	_, err := Open(t.Context(), OpenConfig{
		Key: key, Dir: t.TempDir(), Invite: testToken(t, testAuthority(1), RolePeer, 0, time.Now()).String(),
		Logger: slog.New(slog.NewTextHandler(&out, nil)),
	})
	if err != nil || !strings.Contains(out.String(), "--bootstrap") || strings.Contains(out.String(), "joined a") {
		t.Errorf("%v, and the log has: %s", err, &out)
	}
}
