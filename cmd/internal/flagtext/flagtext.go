// Package flagtext reads the values of flags that raygo and raygo-peer both have.
package flagtext

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// thousands matches a size whose commas separate thousands, such as 1,024MiB. Any other comma is
// probably a decimal comma, which Size refuses.
var thousands = regexp.MustCompile(`^[1-9]\d{0,2}(,\d{3})+([^,\d][^,]*)?$`)

// Size reads a number of bytes above 0: 512MiB, 2GB, 1073741824.
func Size(s string) (int64, error) {
	if strings.Contains(s, ",") && !thousands.MatchString(s) {
		return 0, fmt.Errorf("%q has a comma; write a fraction with a point, as %s",
			s, strings.Replace(s, ",", ".", 1))
	}
	n, err := humanize.ParseBytes(s)
	if err != nil || n > math.MaxInt64 {
		return 0, fmt.Errorf("%q is not a size; write 512MiB, 2GB or a number of bytes", s)
	}
	if n == 0 {
		return 0, fmt.Errorf("the size must be above 0")
	}
	return int64(n), nil
}

// Resources parses custom resources, such as disk=2,licence=1 or a JSON object, and stores them in
// into.
func Resources(s string, into map[string]float64) error {
	return EachPair(s, func(key, value string) error {
		n, err := strconv.ParseFloat(value, 64)
		switch {
		case err != nil || math.IsNaN(n) || math.IsInf(n, 0):
			return fmt.Errorf("the quantity of %q is %q, not a number", key, value)
		case n < 0:
			return fmt.Errorf("the quantity of %q is negative", key)
		case key == "CPU" || key == "GPU" || key == "memory":
			return fmt.Errorf(
				"%s is not a custom resource; it has a flag of its own (--num-cpus, --num-gpus, --memory)", key)
		}
		into[key] = n
		return nil
	})
}

// eachMember calls fn for each member of a JSON object, which is how Ray takes resources and labels.
func eachMember(s string, fn func(key, value string) error) error {
	var members map[string]any
	if err := json.Unmarshal([]byte(s), &members); err != nil {
		return fmt.Errorf(`%s is not a JSON object such as {"disk": 2}: %w`, s, err)
	}
	for _, key := range slices.Sorted(maps.Keys(members)) {
		var err error
		switch value := members[key].(type) {
		case string:
			err = fn(key, value)
		case float64:
			err = fn(key, strconv.FormatFloat(value, 'f', -1, 64))
		default:
			err = fmt.Errorf("the value of %q is neither a number nor a string", key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// EachPair calls fn for each k=v of a comma-separated list, or each member of a JSON object.
func EachPair(s string, fn func(key, value string) error) error {
	if strings.HasPrefix(strings.TrimSpace(s), "{") {
		return eachMember(s, fn)
	}
	for part := range strings.SplitSeq(s, ",") {
		part = strings.TrimSpace(part)
		if part == "" {
			continue
		}
		key, value, ok := strings.Cut(part, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			return fmt.Errorf("%q is not of the form key=value", part)
		}
		if err := fn(key, strings.TrimSpace(value)); err != nil {
			return err
		}
	}
	return nil
}
