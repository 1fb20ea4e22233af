package govalue

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"
	"unsafe"
)

// A time is its Unix seconds, its nanoseconds, and a byte of these flags. Unless that is 0, for UTC, the zone's
// name and its offset at that time follow. The reader takes the rules of a zone from its own machine.
const (
	zoneFixed = 1 << iota // its offset never changes
	zoneRules
	zoneLocal // it is the writer's time.Local
)

var typeTime = reflect.TypeFor[time.Time]()

// isTime reports whether t is time.Time, or is defined as one and has no marshaler of its own.
func isTime(t reflect.Type) bool {
	return t == typeTime || t.Kind() == reflect.Struct && t.ConvertibleTo(typeTime) && !hasCBORMethod(t)
}

// machineZone is the name of the zone that package time calls "Local".
var machineZone = sync.OnceValue(func() string {
	target, _ := os.Readlink("/etc/localtime")
	if _, name, ok := strings.Cut(target, "zoneinfo/"); ok {
		return name
	}
	return "Local"
})

func zoneName(zone *time.Location) string {
	if zone == time.Local && zone.String() == "Local" {
		return machineZone()
	}
	return zone.String()
}

func encodeTime(e *Encoder, p unsafe.Pointer) error {
	const year0, year10000 = -62167219200, 253402300800
	t := *(*time.Time)(p)
	e.buf = binary.AppendVarint(e.buf, t.Unix())
	e.count(t.Nanosecond())
	if t.Unix() < year0 || t.Unix() >= year10000 {
		e.beyondCBOR("a time's year")
	}
	zone := t.Location()
	if zone == time.UTC {
		e.byte(0)
		return nil
	}
	flags := byte(zoneRules)
	if start, end := t.ZoneBounds(); start.IsZero() && end.IsZero() {
		flags = zoneFixed
	}
	if zone == time.Local {
		flags |= zoneLocal
	}
	_, offset := t.Zone()
	if flags != zoneFixed|zoneLocal || offset != 0 { // That is UTC by another name.
		e.beyondCBOR("a time's zone")
	}
	e.byte(flags)
	e.string(zoneName(zone))
	e.buf = binary.AppendVarint(e.buf, int64(offset))
	return nil
}

// lastZone is the zone of the last time that was read, and its encoding. The next one usually has the same.
type lastZone struct {
	encoded  []byte
	location *time.Location
}

func decodeTime(d *decoder, p unsafe.Pointer) {
	t := time.Unix(d.varint(), int64(d.count(1e9-1)))
	encoded := d.rest
	flags := d.byte()
	if flags == 0 {
		*(*time.Time)(p) = t.UTC()
		return
	}
	name, offset := d.bytes(), int(d.varint())
	encoded = encoded[:len(encoded)-len(d.rest)]
	if !bytes.Equal(encoded, d.zone.encoded) {
		d.zone = lastZone{encoded, d.findZone(t, flags, string(name), offset)}
	}
	*(*time.Time)(p) = t.In(d.zone.location)
}

// findZone returns the zone of that name, if it has that offset at t here too, and otherwise a fixed one.
func (d *decoder) findZone(t time.Time, flags byte, name string, offset int) *time.Location {
	var zone *time.Location
	switch {
	case flags&zoneLocal != 0 && name == zoneName(time.Local):
		zone = time.Local
	case flags&zoneRules != 0:
		zone = loadZone(name)
	}
	if zone != nil {
		if _, here := t.In(zone).Zone(); here == offset {
			return zone
		}
	}
	if flags&zoneRules != 0 {
		d.host.Warn(fmt.Sprintf("this machine lacks the time zone %q, or has other rules for it, so times in it "+
			"arrive with a fixed offset: import _ \"time/tzdata\", and use time.LoadLocation", name))
	}
	return time.FixedZone(name, offset)
}

// zones has the zones that were loaded, by name. The machine's database bounds it.
var zones sync.Map

func loadZone(name string) *time.Location {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location)
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil
	}
	first, _ := zones.LoadOrStore(name, zone)
	return first.(*time.Location)
}
