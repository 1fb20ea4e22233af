package gossip

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/model"
)

// Bounds of an advert.
const (
	MaxAdvert = 16 << 10 // bytes, encoded
	MaxAddrs  = 32
	maxLabels = 256
)

// ErrAdvert is wrapped by errors about adverts.
var ErrAdvert = errors.New("gossip: not a valid advert")

// Advert is a peer's signed description of itself. Between two adverts of one peer, the higher
// incarnation wins, then the higher sequence number.
type Advert struct {
	Peer string `cbor:"1,keyasint"`
	// Incarnation identifies the run of the peer's process, and rises with each restart. It is
	// never 0.
	Incarnation uint64 `cbor:"2,keyasint"`
	// Seq rises whenever the peer changes its advert within one run.
	Seq       uint64                    `cbor:"3,keyasint,omitempty"`
	Addrs     []string                  `cbor:"4,keyasint,omitempty"`
	Totals    map[string]model.Quantity `cbor:"5,keyasint,omitempty"`
	Labels    map[string]string         `cbor:"6,keyasint,omitempty"`
	Platform  string                    `cbor:"7,keyasint,omitempty"` // os/arch
	Tier      string                    `cbor:"8,keyasint,omitempty"` // how workers are isolated
	Version   string                    `cbor:"9,keyasint,omitempty"`
	Draining  bool                      `cbor:"10,keyasint,omitempty"`
	Wire      [2]uint16                 `cbor:"11,keyasint"` // as link.Hello.Versions
	HTTP      string                    `cbor:"12,keyasint,omitempty"`
	Left      bool                      `cbor:"13,keyasint,omitempty"` // it has left on purpose
	Pythons   []string                  `cbor:"14,keyasint,omitempty"` // versions, as 3.12
	Sig       []byte                    `cbor:"15,keyasint,omitempty"` // over all other fields
	Transient bool                      `cbor:"16,keyasint,omitempty"` // its machine may go away at any time
	Grace     time.Duration             `cbor:"17,keyasint,omitempty"` // the grace period, if not the default
	SetsGrace bool                      `cbor:"18,keyasint,omitempty"` // Grace is its own setting, not adopted
	// AllowsIdle says that the peer lets its links go idle, that is, go without a connection.
	AllowsIdle bool `cbor:"24,keyasint,omitempty"`
	// Renews says that the peer has the cluster's key, and renews the certificates of those that connect.
	Renews bool `cbor:"20,keyasint,omitempty"`
	// Client is set by a member that offers nothing. Its advert is passed on only if it lets its links go idle.
	Client *Client `cbor:"21,keyasint,omitempty"`
	// Host is the name of the peer's machine, for people.
	Host string `cbor:"22,keyasint,omitempty"`
	// Relays are a few peers that cannot dial this one, and stay connected to it so that others can go through them.
	Relays []string `cbor:"23,keyasint,omitempty"`

	later map[uint64]cbor.RawMessage // fields of a later version, which the signature also covers
}

// Client is what a client says of itself.
type Client struct {
	// Role and User are those of its certificate. A handshake proves them.
	Role string `cbor:"1,keyasint"`
	User string `cbor:"2,keyasint"`
	// Anchors are peers that it stays connected to, through which others reach it.
	Anchors []string `cbor:"3,keyasint,omitempty"`
}

// MaxAnchors bounds Client.Anchors.
const MaxAnchors = 2

// isForLinksOnly reports whether only those that have a link to the advert's peer need to know of it. Most clients are
// commands that end within a second.
func (a *Advert) isForLinksOnly() bool { return a.Client != nil && !a.AllowsIdle }

// fields is Advert without its custom encoding methods.
type fields Advert

// lastField is the highest key that this version knows.
const lastField = 24

// MarshalCBOR includes the fields of later versions, so that peers pass on what they do not
// understand.
func (a Advert) MarshalCBOR() ([]byte, error) {
	b, err := encoding.Marshal(fields(a))
	if err != nil || len(a.later) == 0 {
		return b, err
	}
	all := map[uint64]cbor.RawMessage{}
	if err := decoding.Unmarshal(b, &all); err != nil {
		return nil, err
	}
	maps.Copy(all, a.later)
	return encoding.Marshal(all)
}

// UnmarshalCBOR reads what MarshalCBOR of any version wrote, within bounds.
func (a *Advert) UnmarshalCBOR(b []byte) error {
	if len(b) > MaxAdvert {
		return fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrAdvert, len(b), MaxAdvert)
	}
	var f fields
	if err := decoding.Unmarshal(b, &f); err != nil {
		return err
	}
	all := map[uint64]cbor.RawMessage{}
	if err := decoding.Unmarshal(b, &all); err != nil {
		return err
	}
	maps.DeleteFunc(all, func(key uint64, _ cbor.RawMessage) bool { return key <= lastField })
	*a = Advert(f)
	if len(all) > 0 {
		a.later = all
	}
	return nil
}

var (
	encoding = mustEnc(cbor.EncOptions{Sort: cbor.SortCoreDeterministic})
	decoding = mustDec(cbor.DecOptions{MaxArrayElements: 4096, MaxMapPairs: 1024, MaxNestedLevels: 8})
)

func mustEnc(o cbor.EncOptions) cbor.EncMode {
	m, err := o.EncMode()
	if err != nil {
		panic(err) // the options are constants
	}
	return m
}

func mustDec(o cbor.DecOptions) cbor.DecMode {
	m, err := o.DecMode()
	if err != nil {
		panic(err)
	}
	return m
}

// encode is for values that always encode. It panics on an error.
func encode(v any) []byte {
	b, err := encoding.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("gossip: encode %T: %v", v, err))
	}
	return b
}

// Bytes is the encoded advert.
func (a *Advert) Bytes() []byte { return encode(a) }

// signed returns the bytes that the signature covers.
func (a *Advert) signed() []byte {
	c := *a
	c.Sig = nil
	return append([]byte("raygo-advert-1\x00"), encode(&c)...)
}

// Sign sets the advert's signature. sign must use the peer's key.
func (a *Advert) Sign(sign func(msg []byte) ([]byte, error)) error {
	sig, err := sign(a.signed())
	a.Sig = sig
	return err
}

// ParseAdvert reads what Bytes wrote, within bounds. The signature is the View's
// to check.
func ParseAdvert(b []byte) (a Advert, err error) {
	if len(b) > MaxAdvert {
		return a, fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrAdvert, len(b), MaxAdvert)
	}
	if err := decoding.Unmarshal(b, &a); err != nil {
		return a, fmt.Errorf("%w: %w", ErrAdvert, err)
	}
	return a, a.check()
}

// check reports an error if the advert lacks its peer or incarnation, or exceeds a bound. It does
// not check the signature.
func (a *Advert) check() error {
	switch {
	case a.Peer == "" || len(a.Peer) > 128:
		return fmt.Errorf("%w: its peer ID has %d characters", ErrAdvert, len(a.Peer))
	case a.Incarnation == 0:
		return fmt.Errorf("%w: it has no incarnation", ErrAdvert)
	case len(a.Addrs) > MaxAddrs || len(a.Labels) > maxLabels || len(a.Totals) > maxLabels:
		return fmt.Errorf("%w: %d addresses, %d labels, %d resources",
			ErrAdvert, len(a.Addrs), len(a.Labels), len(a.Totals))
	case a.Client != nil && len(a.Client.Anchors) > MaxAnchors:
		return fmt.Errorf("%w: %d anchors", ErrAdvert, len(a.Client.Anchors))
	}
	for _, q := range a.Totals {
		if q < 0 {
			return fmt.Errorf("%w: it offers less than nothing", ErrAdvert)
		}
	}
	return nil
}

// newer reports whether a replaces b.
func (a *Advert) newer(b *Advert) bool {
	return b == nil || a.Incarnation > b.Incarnation || a.Incarnation == b.Incarnation && a.Seq > b.Seq
}
