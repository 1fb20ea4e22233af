package transcript

import (
	"reflect"
	"strconv"

	"github.com/raygo/raygo/internal/msg"
)

// retired has the fields that only the recordings of earlier releases have. They are skipped.
var retired = map[reflect.Type][]string{
	reflect.TypeFor[msg.Bid]():            {"delay"},                               // up to version 1
	reflect.TypeFor[msg.RegistryStatus](): {"polls"},                               // 3
	reflect.TypeFor[msg.Registry]():       {"poll", "polled", "waiting", "wanted"}, // 4
	reflect.TypeFor[msg.Rejoin]():         {"round"},                               // 4
	reflect.TypeFor[msg.PeerUp]():         {"features"},                            // 6
}

// skipValue consumes a value of any type.
func (p *parser) skipValue() error {
	for depth := 0; p.s != ""; {
		n := 1
		switch sign := p.s[0]; sign {
		case '"':
			quoted, err := strconv.QuotedPrefix(p.s)
			if err != nil {
				return err
			}
			n = len(quoted)
		case '{', '[', '(':
			depth++
		case '}', ']', ')', ' ':
			if depth == 0 {
				return nil
			}
			if sign != ' ' {
				depth--
			}
		}
		p.s = p.s[n:]
	}
	return nil
}
