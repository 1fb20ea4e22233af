package member

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode"

	ma "github.com/multiformats/go-multiaddr"
)

// Invites and tokens are written as "raygo-KIND-1.", then CBOR and its checksum in base 64.
const (
	textChecksum = 4
	maxText      = 3 << 10 // bytes, about 4,000 characters
	textLetters  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
)

var textEncoding = base64.RawURLEncoding.Strict()

var errCut = errors.New("copy all of it, up to its last letter")

func toText(kind string, v any) string {
	b := encode(v)
	sum := sha256.Sum256(b)
	return "raygo-" + kind + "-1." + textEncoding.EncodeToString(append(b, sum[:textChecksum]...))
}

// findText returns what follows "raygo-KIND-" in a text that may have been wrapped, indented, quoted,
// commented or saved as UTF-16. The checksum makes it safe to be so lenient.
func findText(kind, text string) (rest string, ok bool) {
	var joined strings.Builder
	for line := range strings.Lines(text) {
		line = strings.Map(func(r rune) rune {
			if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == 0 || r == unicode.ReplacementChar {
				return -1
			}
			return r
		}, line)
		if !strings.HasPrefix(line, "#") {
			joined.WriteString(line)
		}
	}
	for rest = joined.String(); ; { // the name of a file or variable may come first, and look alike
		if _, rest, ok = strings.Cut(rest, "raygo-"+kind+"-"); !ok {
			return "", false
		}
		if number := strings.TrimLeft(rest, "0123456789"); number != rest && strings.HasPrefix(number, ".") {
			return rest, true
		}
	}
}

// fromText reads what toText wrote into v, which is a pointer. Its errors never repeat the text.
func fromText(kind, text string, v any) error {
	rest, ok := findText(kind, text)
	if !ok {
		return errors.New("an invite begins with raygo-invite-1. and a token with raygo-token-1.; " +
			"a file that has one is named by --join-file")
	}
	version, rest, _ := strings.Cut(rest, ".")
	if version != "1" {
		return errors.New("it was made by a newer release of raygo")
	}
	if _, second := findText(kind, rest); second {
		return errors.New("there are two, give one of them")
	}
	rest = rest[:len(rest)-len(strings.TrimLeft(rest, textLetters))]
	if len(rest) > textEncoding.EncodedLen(maxText+textChecksum) {
		return errors.New("it is too long")
	}
	b, err := textEncoding.DecodeString(rest)
	if err != nil || len(b) <= textChecksum {
		return errCut
	}
	b, sum := b[:len(b)-textChecksum], b[len(b)-textChecksum:]
	if want := sha256.Sum256(b); !bytes.Equal(sum, want[:textChecksum]) {
		return errCut
	}
	return decode(b, maxText, v)
}

// Destination returns the cluster that an invite or a token is for, and the addresses that it names.
func Destination(text string) (cluster string, addrs []string, err error) {
	if IsToken(text) {
		t, err := ParseToken(text)
		return t.ClusterID(), t.Addrs, err
	}
	i, err := ParseInvite(text)
	return i.ClusterID(), i.Addrs, err
}

// packAddrs encodes multiaddrs. They were checked when the invite or token was made.
func packAddrs(addrs []string) [][]byte {
	packed := [][]byte{}
	for _, s := range addrs {
		if a, err := ma.NewMultiaddr(s); err == nil {
			packed = append(packed, a.Bytes())
		}
	}
	return packed
}

func unpackAddrs(packed [][]byte) (addrs []string, err error) {
	if len(packed) > maxInviteAddrs {
		return nil, fmt.Errorf("it has %d addresses", len(packed))
	}
	for _, b := range packed {
		a, err := ma.NewMultiaddrBytes(b)
		if err != nil {
			return nil, fmt.Errorf("address: %w", err)
		}
		s := a.String()
		if back, err := parseMemberAddr(s); err != nil || !back.Equal(a) {
			return nil, fmt.Errorf("address %q is not that of a peer", s)
		}
		addrs = append(addrs, s)
	}
	return addrs, nil
}
