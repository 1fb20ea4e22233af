package main

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/raygo/raygo/cmd/internal/flagtext"
)

// sizeValue is a flag of bytes: 512MiB, 2GB, 1073741824.
type sizeValue struct {
	bytes *int64
	auto  string // what 0 means, shown as the default
}

func (v sizeValue) Type() string { return "size" }

func (v sizeValue) String() string {
	if v.bytes == nil || *v.bytes == 0 {
		return v.auto
	}
	return strings.ReplaceAll(humanize.IBytes(uint64(*v.bytes)), " ", "")
}

func (v sizeValue) Set(s string) (err error) {
	*v.bytes, err = flagtext.Size(s)
	return err
}

// offValue is a sizeValue that also takes the word "off", which it stores as -1.
type offValue struct{ sizeValue }

func (v offValue) Type() string { return "size|off" }

func (v offValue) String() string {
	if v.bytes != nil && *v.bytes < 0 {
		return "off"
	}
	return v.sizeValue.String()
}

func (v offValue) Set(s string) error {
	if s == "off" {
		*v.bytes = -1
		return nil
	}
	return v.sizeValue.Set(s)
}

// countValue is a flag that is a number or a word for "as many as there are".
type countValue struct {
	n     *float64 // -1 stands for auto
	whole bool     // fractions are refused
	auto  string   // the word for "as many as there are"
}

func (v countValue) Type() string { return "number" }

func (v countValue) String() string {
	if v.n == nil || *v.n < 0 {
		return v.auto
	}
	return strconv.FormatFloat(*v.n, 'f', -1, 64)
}

func (v countValue) Set(s string) error {
	if s == v.auto {
		*v.n = -1
		return nil
	}
	n, err := strconv.ParseFloat(s, 64)
	switch {
	case err != nil || math.IsNaN(n) || math.IsInf(n, 0):
		return fmt.Errorf("%q is not a number, nor %q", s, v.auto)
	case n < 0:
		return fmt.Errorf("%s is negative", s)
	case v.whole && n != math.Trunc(n):
		return fmt.Errorf("%s is not a whole number", s)
	}
	*v.n = n
	return nil
}

// shareValue is a flag that is a fraction above 0, written as 0.95 or as 95%.
type shareValue struct {
	share *float64
	max   float64 // the largest value allowed, where 1 is 100%
}

func (v shareValue) Type() string { return "share" }

func (v shareValue) String() string {
	if v.share == nil {
		return ""
	}
	return strconv.FormatFloat(*v.share, 'f', -1, 64)
}

func (v shareValue) Set(s string) error {
	digits, percent := strings.CutSuffix(s, "%")
	n, err := strconv.ParseFloat(digits, 64)
	if percent {
		n /= 100
	}
	if err != nil || math.IsNaN(n) || n <= 0 || n > v.max {
		return fmt.Errorf("%q is not a fraction; write 0.95 or 95%%", s)
	}
	*v.share = n
	return nil
}

// resourcesValue is a flag of custom resources: disk=2,licence=1.
type resourcesValue map[string]float64

func (v resourcesValue) Type() string { return "k=v,..." }

func (v resourcesValue) String() string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(v)) {
		parts = append(parts, k+"="+strconv.FormatFloat(v[k], 'f', -1, 64))
	}
	return strings.Join(parts, ",")
}

func (v resourcesValue) Set(s string) error { return flagtext.Resources(s, v) }

// labelsValue is a flag of labels: zone=eu,disk=ssd.
type labelsValue map[string]string

func (v labelsValue) Type() string { return "k=v,..." }

func (v labelsValue) String() string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(v)) {
		parts = append(parts, k+"="+v[k])
	}
	return strings.Join(parts, ",")
}

func (v labelsValue) Set(s string) error {
	return flagtext.EachPair(s, func(key, value string) error {
		v[key] = value
		return nil
	})
}

// oneOf is a flag with a fixed set of values.
type oneOf struct {
	value   *string
	allowed []string
}

func (v oneOf) Type() string { return strings.Join(v.allowed, "|") }

func (v oneOf) String() string {
	if v.value == nil {
		return ""
	}
	return *v.value
}

func (v oneOf) Set(s string) error {
	if !slices.Contains(v.allowed, s) {
		return fmt.Errorf("%q is not one of %s", s, strings.Join(v.allowed, ", "))
	}
	*v.value = s
	return nil
}

// optionalDuration is a flag for a positive duration. It is 0 unless it is set.
type optionalDuration struct{ to *time.Duration }

func (optionalDuration) Type() string { return "duration" }

func (v optionalDuration) String() string {
	if *v.to == 0 {
		return ""
	}
	return v.to.String()
}

func (v optionalDuration) Set(text string) (err error) {
	*v.to, err = time.ParseDuration(text)
	if err == nil && *v.to <= 0 {
		return errors.New("a positive duration is needed, such as 30s")
	}
	return err
}
