package raygo

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/raygo/raygo/internal/ipc"
)

type (
	runningMean struct {
		sum float64
		n   int
	}
	invoice struct {
		Price    int
		discount int
		mean     runningMean
		notes    map[string][]string
		next     *invoice
		extra    any
		due      time.Time
	}
)

func init() { RegisterType[invoice]() }

func TestUnexportedFieldsArrive(t *testing.T) {
	v := invoice{
		Price: 100, discount: 30, mean: runningMean{1.5, 2}, notes: map[string][]string{"a": {"b"}},
		next: &invoice{discount: 1}, extra: []invoice{{discount: 2}}, due: time.Unix(1e9, 0),
	}
	arrivesWhole(t, v)
	arrivesWhole(t, invoice{Price: 1})
	arrivesWhole(t, []any{v, &v})
	arrivesWhole(t, map[runningMean]int{{1, 1}: 1, {1, 2}: 2})
	arrivesWhole(t, linkWith[runningMean]{must(url.Parse("https://example.com")), runningMean{1, 2}})
}

func TestLocksArriveUnlocked(t *testing.T) {
	type counter struct {
		sync.RWMutex
		Name  string
		mu    sync.Mutex
		inner *sync.Mutex
		hits  atomic.Int64
	}
	v := &counter{Name: "n", inner: new(sync.Mutex)}
	v.hits.Store(3)
	v.Lock()
	v.mu.Lock()
	v.inner.Lock()
	for _, who := range []readers{thisBuild, anyBuild} {
		got, err := send(who, v)
		if err != nil || got.hits.Load() != 3 || !got.TryLock() || !got.mu.TryLock() || !got.inner.TryLock() {
			t.Errorf("readers %d: %+v, %v", who, got, err)
		}
	}
}

func TestAMessageThatCanBeExtendedArrives(t *testing.T) {
	message := &descriptorpb.FileOptions{GoPackage: new("p")}
	_ = must(proto.Marshal(message)) // This fills its unexported fields.
	for _, who := range []readers{thisBuild, anyBuild, pythonCode} {
		if got, err := send(who, message); err != nil || !proto.Equal(got, message) {
			t.Errorf("readers %d: %v, %v", who, got, err)
		}
	}
}

func TestAFieldThatCannotBeSentIsNamed(t *testing.T) {
	type service struct {
		Name   string
		done   chan int
		file   *os.File
		log    io.Writer
		once   sync.Once
		parent *service
		Any    any
	}
	arrivesWhole(t, &service{Name: "n"})
	isRefused(t, &service{done: make(chan int)}, "service.done: the field is set")
	isRefused(t, &service{file: os.Stdin}, "service.file: the field is set")
	isRefused(t, &service{log: os.Stderr}, "service.log: the interface holds a *os.File")
	used := new(service)
	used.once.Do(func() {})
	isRefused(t, used, "service.once: the field is set")
	cycle := new(service)
	cycle.parent = cycle
	isRefused(t, cycle, "service.parent.parent")
	type unregistered struct{ X int }
	isRefused(t, &service{Any: unregistered{1}}, "service.Any: the interface holds a raygo.unregistered")
}

func TestTaggedFieldsAreLeftOut(t *testing.T) {
	type node struct {
		Parent   *node     `json:"-"`
		Done     chan int  `json:"-"`
		Log      io.Writer `json:"-"`
		Stop     func()    `cbor:"-"`
		cached   int       `cbor:"-"`
		client   *os.File  `raygo:"-"`
		Children []*node
	}
	root := &node{Done: make(chan int), Log: os.Stderr, Stop: func() {}, cached: 1, client: os.Stdin}
	root.Children = []*node{{Parent: root}}
	arrivesAs(t, root, &node{Children: []*node{{}}})
}

func TestAReaderOfCBORGetsNoPartOfAValue(t *testing.T) {
	type (
		first  struct{ ID int }
		second struct{ ID int }
		joined struct {
			first
			second
		}
	)
	discounted := map[string]any{"rows": []*invoice{{Price: 1}, {discount: 1}}}
	isRefused(t, discounted, "the field discount of raygo.invoice", pythonCode, olderBuild)
	isRefused(t, reading{Watts: 1}, "the field Watts of raygo.reading", pythonCode, olderBuild)
	isRefused(t, joined{}, "share the name ID", pythonCode, olderBuild)
	if got, err := send(pythonCode, invoice{Price: 1}); err != nil || got.Price != 1 {
		t.Errorf("with zero in the unexported fields: %+v, %v", got, err)
	}
	if format, _, err := encodeFor(anyBuild, reflect.ValueOf(&discounted).Elem()); format != ipc.FormatGo {
		t.Errorf("a job that Python may read has the format %d, %v", format, err)
	}
}

func TestAChangedStructArrivesWholeOrNotAtAll(t *testing.T) {
	type before struct {
		When time.Time
		Any  any
	}
	type after struct {
		When  time.Time
		Any   any
		Added int
	}
	now := time.Unix(1e9, 0)
	for want, v := range map[string]before{
		"":            {now, "text"},
		"after.Any:":  {now, 1},
		"after.When:": {now.In(time.FixedZone("odd", 60)), nil},
	} {
		f, b, _ := encodeFor(anyBuild, reflect.ValueOf(&v).Elem())
		got, err := decodeAs[after](b, byte(f))
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) || !got.When.Equal(now) {
			t.Errorf("got %v, %v; want %q", got, err, want)
		}
	}
	type changed struct{ Price, Added, discount int }
	f, b, _ := encodeFor(anyBuild, reflect.ValueOf(&invoice{discount: 1}).Elem())
	if got, err := decodeAs[changed](b, byte(f)); err == nil || !strings.Contains(err.Error(), "discount") {
		t.Errorf("an unexported field is %d: %v", got.discount, err)
	}
}

// Release 0.7.0 has written these bytes. It left out unexported fields, and wrote an unregistered type as CBOR.
func TestAValueOfAnEarlierReleaseIsRead(t *testing.T) {
	type stored struct {
		Own  invoice
		Held []any
		Err  error
	}
	const written = "ffc71b535bc957eb12020301168016726179676f2e696e766f69636520633339353234" +
		"636201040404a16158030309656d70747920726f770000"
	got, err := decodeAs[stored](must(hex.DecodeString(written)), byte(ipc.FormatGo))
	want := []any{&invoice{Price: 2}, map[string]any{"X": int64(3)}}
	if err != nil || got.Own.Price != 1 || !reflect.DeepEqual(got.Held, want) || !errors.Is(got.Err, errEmptyRow) {
		t.Errorf("%+v, %v", got, err)
	}
}

type (
	quotaError struct {
		User  string
		left  int
		cause error
	}
	statusError int
)

func (e *quotaError) Error() string { return "over quota" }
func (e *quotaError) Unwrap() error { return e.cause }
func (e statusError) Error() string { return "bad status" }

var (
	errEmptyRow = errors.New("empty row")
	errDerived  = fmt.Errorf("derived: %w", errEmptyRow)
)

// bothWays returns what arrives of an error in a value and as that of a task, each also after a second hop.
func bothWays(t *testing.T, sent error) []error {
	t.Helper()
	ofTask := func(err error) error { return &TaskError{causes: causesOf(causesIn(err, thisBuild))} }
	inValue := must(send(thisBuild, sent))
	forwarded := &TaskError{failures: causesIn(sent, thisBuild)}
	return []error{inValue, must(send(thisBuild, inValue)), ofTask(inValue), ofTask(sent), ofTask(forwarded)}
}

func TestUnregisteredErrorsAreRecognised(t *testing.T) {
	_, missing := os.Open("/no such file")
	refused := &net.OpError{Op: "dial", Err: errors.New("EOF")}
	sent := fmt.Errorf("row 3: %w", errors.Join(&quotaError{"ann", 7, errDerived}, statusError(404), missing, refused))
	for way, got := range bothWays(t, sent) {
		for _, target := range []error{errEmptyRow, errDerived, statusError(404), fs.ErrNotExist} {
			if !errors.Is(got, target) {
				t.Errorf("way %d: it is not %q", way, target)
			}
		}
		for _, target := range []error{errors.New("other"), statusError(500), io.EOF, (*quotaError)(nil)} {
			if errors.Is(got, target) {
				t.Errorf("way %d: it is %#v", way, target)
			}
		}
		quota, ok := errors.AsType[*quotaError](got)
		if !ok || quota.User != "ann" || quota.left != 7 || !errors.Is(quota, errEmptyRow) {
			t.Errorf("way %d: %#v", way, quota)
		}
		if op, ok := errors.AsType[*net.OpError](got); !ok || op.Op != "dial" {
			t.Errorf("way %d: %#v", way, op)
		}
	}
}

func TestManyErrorsMakeASmallFailure(t *testing.T) {
	var rows []error
	for i := range 20_000 {
		rows = append(rows, fmt.Errorf("row %d: %w", i, errEmptyRow))
	}
	causes := causesIn(errors.Join(append(rows, statusError(1))...), thisBuild)
	got := errors.Join(causesOf(causes)...)
	if size := len(ipc.Marshal(causes)); size > 3*maxCauseBytes || !errors.Is(got, statusError(1)) {
		t.Errorf("%d bytes; it has the last error: %t", size, errors.Is(got, statusError(1)))
	}
}

type busyError struct {
	Queue string
	wait  chan int
}

func (e *busyError) Error() string { return "busy" }

func TestARegisteredErrorThatCannotBeSentSaysWhy(t *testing.T) {
	RegisterError[*busyError]()
	got := &TaskError{causes: causesOf(causesIn(&busyError{wait: make(chan int)}, thisBuild))}
	if !strings.Contains(got.Error(), "busyError.wait") {
		t.Error(got)
	}
}
