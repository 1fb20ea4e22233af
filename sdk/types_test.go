package raygo

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"image"
	"io"
	"io/fs"
	"math/big"
	"net/netip"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/raygo/raygo/internal/ipc"
)

func difference(want, got any) string {
	later := func(t time.Time) string { return fmt.Sprint(t, t.AddDate(0, 6, 0), t.Location()) }
	return cmp.Diff(want, got, cmp.Exporter(func(reflect.Type) bool { return true }),
		cmp.Comparer(func(x, y time.Time) bool { return later(x) == later(y) }),
		cmp.Comparer(func(x, y big.Int) bool { return x.Cmp(&y) == 0 }),
		cmp.Comparer(func(x, y *big.Float) bool { return x.Cmp(y) == 0 && x.Prec() == y.Prec() }),
		cmp.Comparer(func(x, y *structpb.Struct) bool { return proto.Equal(x, y) }))
}

// send returns what arrives of v.
func send[T any](who readers, v T) (got T, err error) {
	f, b, err := encodeFor(who, reflect.ValueOf(&v).Elem())
	if err == nil {
		err = codecOf[T]().decode(unsafe.Pointer(&got), f, b, true)
	}
	return got, err
}

func arrivesAs[T any](t *testing.T, v, want T) {
	t.Helper()
	for _, who := range []readers{thisBuild, anyBuild} {
		if got, err := send(who, v); err != nil {
			t.Errorf("%T, readers %d: %v", v, who, err)
		} else if diff := difference(want, got); diff != "" {
			t.Errorf("%T, readers %d:\n%s", v, who, diff)
		}
	}
}

func arrivesWhole[T any](t *testing.T, v T) {
	t.Helper()
	arrivesAs(t, v, v)
}

// isRefused checks that v cannot be sent to these readers, by default the Go programs, and what the error says.
func isRefused[T any](t *testing.T, v T, want string, to ...readers) {
	t.Helper()
	if to == nil {
		to = []readers{thisBuild, anyBuild}
	}
	for _, who := range to {
		if _, err := send(who, v); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%T, readers %d: got the error %v, want %q", v, who, err, want)
		}
	}
}

type (
	day     time.Time
	reading struct {
		time.Time
		Watts int
	}
	linkWith[T any] struct {
		*url.URL
		Note T
	}
	// sealed and sealedWith override the marshaler that they embed.
	sealed struct {
		time.Time
		secret string
	}
	sealedWith[T ~string] struct {
		time.Time
		secret T
	}
	wordSet struct{ words map[string]bool }
)

func (s sealed) MarshalBinary() ([]byte, error)         { return []byte(s.secret), nil }
func (s *sealed) UnmarshalBinary(b []byte) error        { s.secret = string(b); return nil }
func (s sealedWith[T]) MarshalBinary() ([]byte, error)  { return []byte(s.secret), nil }
func (s *sealedWith[T]) UnmarshalBinary(b []byte) error { s.secret = T(b); return nil }

var _ = RegisterCodec(
	func(s *wordSet) (map[string]bool, error) { return s.words, nil },
	func(words map[string]bool) (*wordSet, error) { return &wordSet{words}, nil })

func init() { RegisterType[*image.Gray]() }

// behaviour 2
func TestOrdinaryTypesArriveWhole(t *testing.T) {
	berlin := time.Date(2026, 3, 28, 12, 0, 0, 1, must(time.LoadLocation("Europe/Berlin")))
	arrivesWhole(t, []reading{{berlin, 40}, {berlin.AddDate(0, 0, 2), 2}, {}})
	arrivesWhole(t, day(berlin))
	arrivesWhole(t, berlin.Location())
	arrivesWhole(t, []linkWith[int]{{must(url.Parse("https://u:p@example.com/a")), 1}, {nil, 2}})
	arrivesWhole(t, sealed{secret: "s"})
	arrivesWhole(t, sealedWith[string]{secret: "s"})
	arrivesWhole(t, big.NewRat(1, 3))
	arrivesWhole(t, new(big.Float).SetPrec(200).Sqrt(big.NewFloat(2)))
	arrivesWhole(t, []*regexp.Regexp{regexp.MustCompile(`\d+?`), regexp.MustCompilePOSIX(`^a|ab`), nil})
	arrivesWhole(t, map[netip.Addr]struct{}{netip.IPv6Loopback(): {}})
	arrivesWhole(t, []image.Image{image.NewGray(image.Rect(0, 0, 99, 99)), nil})
	arrivesWhole(t, []*wordSet{{map[string]bool{"a": true}}, nil})
	arrivesWhole(t, []any{1, float32(2), []string{"a"}, time.Hour, (*int)(nil), image.Pt(1, 2), &wordSet{}, io.EOF})
	arrivesWhole(t, struct {
		Ref[int]
		Tag string
	}{Tag: "t"})
	message := must(structpb.NewStruct(map[string]any{"oneof": []any{1, "s", nil}}))
	message.ProtoReflect().SetUnknown([]byte{15 << 3, 7})
	arrivesWhole(t, message)
	var list *decodable
	for range 30_000 {
		list = &decodable{E: list}
	}
	if got, err := send(anyBuild, list); err != nil || !reflect.DeepEqual(got, list) {
		t.Errorf("a long list: %v", err)
	}
}

func TestErrorsInFields(t *testing.T) {
	_, missing := os.Open("/no such file")
	failed := &TaskError{Function: "f", Message: "m", failures: causesIn(io.ErrUnexpectedEOF, thisBuild)}
	sent := fmt.Errorf("row 3: %w", errors.Join(missing, failed, &CountMismatchError{1, 2}))
	got, err := send(thisBuild, []error{sent, io.EOF, nil})
	if err != nil {
		t.Fatal(err)
	}
	path, _ := errors.AsType[*fs.PathError](got[0])
	count, _ := errors.AsType[*CountMismatchError](got[0])
	if got[0].Error() != sent.Error() || path == nil || !os.IsNotExist(path) || count == nil || count.Got != 2 ||
		!errors.Is(got[0], fs.ErrNotExist) || !errors.Is(got[0], io.ErrUnexpectedEOF) || errors.Is(got[0], io.EOF) {
		t.Errorf("%#v", got[0])
	}
	if !slices.Equal(got[1:], []error{io.EOF, nil}) {
		t.Errorf("%#v", got[1:])
	}
}

// behaviour 4
func TestRefusalsHaveThePath(t *testing.T) {
	type page struct {
		Pictures map[string]image.Image
		Any      any
	}
	cycle := map[string]any{"load": make([]byte, 100)}
	cycle["self"] = cycle
	for want, v := range map[string]page{
		`[1].Pictures["a"]: the interface holds a *image.CMYK`: {Pictures: map[string]image.Image{"a": &image.CMYK{}}},
		"[1].Any[0]: ":                {Any: []any{func() {}}},
		`: the value contains itself`: {Any: cycle},
	} {
		if _, err := send(thisBuild, []page{{}, v}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestAValueCanBeReadAsAnotherType(t *testing.T) {
	type before struct {
		Name string
		Any  any
	}
	type after struct {
		Added int
		Name  string
	}
	for _, who := range []readers{thisBuild, anyBuild} {
		f, b, _ := encodeFor(who, reflect.ValueOf(&before{"n", 1}).Elem())
		if got, err := decodeAs[after](b, byte(f)); err != nil || got != (after{Name: "n"}) {
			t.Errorf("readers %d: %v, %v", who, got, err)
		}
	}
}

type (
	padded struct {
		On    bool
		Count int
		Level int16
	}
	storedRow struct {
		Flat  []padded
		Names map[string]*uint
		Read  reading
		Any   any `json:"-"`
		Err   error
	}
)

var rowInStore = storedRow{
	[]padded{{true, -2, 3}}, map[string]*uint{"a": new(uint(300)), "b": nil},
	reading{time.Unix(1e9, 5).In(time.FixedZone("X", 60)), 7}, []image.Point{{1, 2}}, io.EOF,
}

// Values are stored, and other builds and machines read them.
func TestGoEncodingStays(t *testing.T) {
	const golden = "ff90f2368842289845020100000000000000feffffffffffffff0300000000000000030162000161" +
		"01d80480a8d6b9070501015878010e0101178014696d6167652e506f696e74203266323237306165" +
		"02010000000000000002000000000000000206696f2e454f46"
	*(*byte)(unsafe.Add(unsafe.Pointer(&rowInStore.Flat[0]), 1)) = 0xaa // in the padding
	if _, b, err := encodeFor(thisBuild, reflect.ValueOf(&rowInStore).Elem()); hex.EncodeToString(b) != golden {
		t.Fatalf("written as %x, %v", b, err)
	}
	arrivesWhole(t, rowInStore)
}

func FuzzGoEncoding(f *testing.F) {
	_, seed, _ := encodeFor(thisBuild, reflect.ValueOf(&rowInStore).Elem())
	const head = 9
	for end := head; end <= len(seed); end++ {
		f.Add(seed[head:end])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		b = slices.Concat(seed[:head], b)
		_, err := decodeAs[storedRow](b, byte(ipc.FormatGo))
		if err == nil && len(b) < len(seed) && bytes.HasPrefix(seed, b) {
			t.Errorf("a value that is cut after %d bytes was read", len(b))
		}
	})
}

// This is for the race detector: a message initializes itself at its first use.
func TestGoroutinesMaySendOneMessage(t *testing.T) {
	for range 500 {
		message := &structpb.Struct{}
		var senders sync.WaitGroup
		for range 4 {
			senders.Go(func() {
				if _, _, err := encodeFor(thisBuild, reflect.ValueOf(&message).Elem()); err != nil {
					t.Error(err)
				}
			})
		}
		senders.Wait()
	}
}
