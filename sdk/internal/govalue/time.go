package govalue

import (
	"bytes"
	"encoding/binary"
	"reflect"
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

func encodeTime(e *Encoder, p unsafe.Pointer) error {
	const year0, year10000 = -62167219200, 253402300800
	t := *(*time.Time)(p)
	e.buf = binary.AppendVarint(e.buf, t.Unix())
	e.count(t.Nanosecond())
	if t.Unix() < year0 || t.Unix() >= year10000 {
		e.beyondCBOR("a time's year")
	}
	zone := t.Location()
	if zone == time.UTC || e.isCanonical {
		e.byte(0)
		return nil
	}
	e.Varies = true
	e.beyondCBOR("a time's zone") // Even where time.Local is UTC, its times are other keys than those in time.UTC.
	key := keyOfZone(t)
	flags := byte(zoneFixed)
	if key.hasRules {
		flags = zoneRules
	}
	if zone == time.Local {
		flags |= zoneLocal
	} else if zone != e.zone {
		e.zone = zone
		offerZone(zone)
	}
	_, offset := t.Zone()
	e.byte(flags)
	e.string(key.name)
	e.buf = binary.AppendVarint(e.buf, int64(offset))
	return nil
}

// lastZone is the zone of the last time that was read, and its encoding. The next one usually has the same.
type lastZone struct {
	encoded []byte
	knownZone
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
	if d.err != nil {
		return
	}
	encoded = encoded[:len(encoded)-len(d.rest)]
	if !bytes.Equal(encoded, d.zone.encoded) {
		d.zone = lastZone{encoded, d.findZone(t, flags, string(name), offset)}
	}
	if d.err != nil {
		return
	}
	if d.zone.isForeign {
		d.foreignTimes++
	}
	*(*time.Time)(p) = t.In(d.zone.location)
}
