// Package lifetime parses the flag for how long a certificate, token or invite lasts: a Go duration, or days.
package lifetime

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

const day = 24 * time.Hour

// Flag returns a flag that sets d to a second or more. It takes "36h" as well as "30d".
func Flag(d *time.Duration) pflag.Value { return (*value)(d) }

type value time.Duration

func (*value) Type() string { return "duration" }

func (v *value) String() string {
	d := time.Duration(*v)
	if d > 0 && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return d.String()
}

func (v *value) Set(s string) error {
	d, err := time.ParseDuration(s)
	if digits, ok := strings.CutSuffix(s, "d"); ok {
		var days uint64
		days, err = strconv.ParseUint(digits, 10, 16)
		d = time.Duration(days) * day
	}
	switch {
	case err != nil:
		return fmt.Errorf("%q is not a time such as 90s, 12h or 30d", s)
	case d < time.Second:
		return fmt.Errorf("%s: it lasts a second at least", s)
	}
	*v = value(d)
	return nil
}
