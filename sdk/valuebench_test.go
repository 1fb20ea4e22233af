package raygo_test

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"image"
	"math"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// matrix encodes itself, as gonum's mat.Dense does.
type matrix struct{ data []float64 }

func (m *matrix) MarshalBinary() ([]byte, error) {
	b := make([]byte, 8*len(m.data))
	for i, x := range m.data {
		binary.LittleEndian.PutUint64(b[8*i:], math.Float64bits(x))
	}
	return b, nil
}

func (m *matrix) UnmarshalBinary(b []byte) error {
	m.data = make([]float64, len(b)/8)
	for i := range m.data {
		m.data[i] = math.Float64frombits(binary.LittleEndian.Uint64(b[8*i:]))
	}
	return nil
}

func sliceOf[T any](n int, next func() T) []T {
	s := make([]T, n)
	for i := range s {
		s[i] = next()
	}
	return s
}

// BenchmarkValues compares Put and Get of about 8 MB with gob, which only encodes and decodes in memory.
func BenchmarkValues(b *testing.B) {
	type point struct{ X, Y, Z float64 }
	type sample struct {
		On    bool
		Level float64
	}
	type logRow struct {
		When          time.Time
		Host, Path    string
		Status, Bytes int
	}
	word := func() string { return fmt.Sprint("/page/", rand.Uint32()) }
	floats, counts := sliceOf(1e6, rand.Float64), map[string]int{}
	for i := range 200_000 {
		counts[word()] = i
	}
	besideGob(b, "floats", floats)
	besideGob(b, "floats_in_struct", struct{ Weights []float64 }{floats})
	besideGob(b, "rows_of_floats", sliceOf(16_000, func() []float32 { return sliceOf(128, rand.Float32) }))
	besideGob(b, "points", sliceOf(333_333, func() point { return point{rand.Float64(), rand.Float64(), 1.1} }))
	besideGob(b, "padded_structs", sliceOf(500_000, func() sample { return sample{true, rand.Float64()} }))
	besideGob(b, "log_rows", sliceOf(100_000, func() logRow { return logRow{time.Now(), "web-1", word(), 200, 4711} }))
	besideGob(b, "matrix", &matrix{floats})
	besideGob(b, "image", image.NewRGBA(image.Rect(0, 0, 2000, 1000)))
	besideGob(b, "counts", counts)
}

func besideGob[T any](b *testing.B, name string, v T) {
	measureCPU(b, name+"/raygo", func() error {
		ref, err := raygo.Put(ctx, v)
		if err == nil {
			_, err = raygo.Get(ctx, ref)
		}
		raygo.Release(ref)
		return err
	})
	measureCPU(b, name+"/gob", func() error {
		var buffer bytes.Buffer
		if err := gob.NewEncoder(&buffer).Encode(v); err != nil {
			return err
		}
		return gob.NewDecoder(&buffer).Decode(new(T))
	})
}

func measureCPU(b *testing.B, name string, run func() error) {
	used := func() float64 {
		var usage syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
		return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6
	}
	b.Run(name, func(b *testing.B) {
		before := used()
		for b.Loop() {
			if err := run(); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric((used()-before)/float64(b.N), "CPU-ms/op")
	})
}
