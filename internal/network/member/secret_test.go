package member

import (
	"path/filepath"
	"strings"
	"testing"
)

const sharedSecret = "0123456789abcdef0123456789abcdef"

// Machines of different releases must arrive at the same cluster.
func TestASecretAlwaysGivesTheSameKey(t *testing.T) {
	t.Parallel()
	const want = "bsuzr2xv72dshh4xgq3ado627m"
	for secret, isSame := range map[string]bool{"\ufeff " + sharedSecret + "\r\n": true, sharedSecret + "0": false} {
		file := filepath.Join(t.TempDir(), "key")
		if err := must(DeriveAuthority([]byte(secret))).Save(file); err != nil {
			t.Fatal(err)
		}
		a := must(LoadAuthority(file))
		if (a.ClusterID() == want) != isSame || !a.IsDerived() {
			t.Errorf("%q gives cluster %s, derived: %v", secret, a.ClusterID(), a.IsDerived())
		}
	}
}

func TestAnUnfitSecretIsRefusedAndNotShown(t *testing.T) {
	for _, secret := range []string{
		"", sharedSecret[:MinSecret-1] + "\n", sharedSecret + "\n" + sharedSecret, strings.Repeat(sharedSecret, 200),
	} {
		if _, err := DeriveAuthority([]byte(secret)); err == nil || strings.Contains(err.Error(), sharedSecret[:8]) {
			t.Errorf("%.80q: %v", secret, err)
		}
	}
}
