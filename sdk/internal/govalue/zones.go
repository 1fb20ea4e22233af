package govalue

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // Containers often lack the rules of zones, such as the local one of the driver.
)

// Go compares the zones of times by their address, so equal keys stay equal only if a process has one
// *time.Location for each zone. That is the first which the program registers or sends, or else one that is made
// for the first time that arrives. It never changes afterwards.

// zoneKey identifies a zone in every process. offset is 0 for a zone with rules.
type zoneKey struct {
	name     string
	hasRules bool
	offset   int
}

type knownZone struct {
	location *time.Location
	// isForeign says that the program has not made the location, so its own times have another.
	isForeign bool
}

// maxZones bounds the table. A time in a further zone cannot be read.
const maxZones = 1 << 14

var zones = struct {
	sync.RWMutex
	known map[zoneKey]knownZone
}{known: map[zoneKey]knownZone{}}

func keyOfZone(t time.Time) zoneKey {
	key := zoneKey{name: zoneName(t.Location())}
	start, end := t.ZoneBounds()
	key.hasRules = !start.IsZero() || !end.IsZero()
	if !key.hasRules {
		_, key.offset = t.Zone()
	}
	return key
}

// RegisterZone returns the location with which times in that zone arrive. It is zone, unless another came first.
func RegisterZone(zone *time.Location) *time.Location {
	if zone == time.UTC || zone == time.Local {
		return zone
	}
	key := keyOfZone(time.Unix(0, 0).In(zone))
	zones.Lock()
	defer zones.Unlock()
	if first := zones.known[key].location; first != nil {
		zone = first
	}
	zones.known[key] = knownZone{location: zone} // The program has the location now, so it is not foreign.
	return zone
}

// offerZone has times in a zone that the program sends arrive with its own location, unless another came first.
func offerZone(zone *time.Location) {
	internZone(keyOfZone(time.Unix(0, 0).In(zone)), func() knownZone { return knownZone{location: zone} })
}

// internZone returns the zone with that key, and makes it if there is none. It reports false if the table is full.
// A zone without a location is kept too, since it takes long to find out that a machine lacks it.
func internZone(key zoneKey, create func() knownZone) (knownZone, bool) {
	zones.RLock()
	zone, isKnown := zones.known[key]
	zones.RUnlock()
	if isKnown {
		return zone, true
	}
	zone = create()
	zones.Lock()
	defer zones.Unlock()
	if first, isKnown := zones.known[key]; isKnown {
		return first, true
	}
	if len(zones.known) >= maxZones {
		return zone, false
	}
	zones.known[key] = zone
	return zone, true
}

// makeZone loads or creates a zone. Its location is nil if the machine lacks the rules.
func makeZone(key zoneKey) knownZone {
	if key.hasRules {
		location, _ := time.LoadLocation(key.name)
		return knownZone{location: location, isForeign: true}
	}
	// Package time has one location for some fixed zones, which the program then gets too.
	location, again := time.FixedZone(key.name, key.offset), time.FixedZone(key.name, key.offset)
	return knownZone{location: location, isForeign: location != again}
}

// findZone returns the zone for a time t that its writer had at that offset. It fails if this machine lacks the rules,
// or has others.
func (d *decoder) findZone(t time.Time, flags byte, name string, offset int) knownZone {
	fits := func(location *time.Location) bool {
		_, here := t.In(location).Zone()
		return here == offset
	}
	hasRules := flags&zoneRules != 0
	if flags&zoneLocal != 0 && fits(time.Local) {
		// Machines have several names for one fixed zone, such as UTC and Etc/UTC.
		if local := keyOfZone(t.In(time.Local)); local.name == name || !local.hasRules && !hasRules {
			return knownZone{location: time.Local}
		}
	}
	if !hasRules {
		return d.zoneOf(zoneKey{name: name, offset: offset})
	}
	zone := d.zoneOf(zoneKey{name: name, hasRules: true})
	if zone.location == nil || !fits(zone.location) {
		d.check(fmt.Errorf("this machine lacks the time zone %q, or has other rules for it: send t.UTC(), "+
			"or give all processes the same rules with raygo.RegisterZone", name))
	}
	return zone
}

func (d *decoder) zoneOf(key zoneKey) knownZone {
	zone, isKept := internZone(key, func() knownZone { return makeZone(key) })
	if !isKept {
		d.check(fmt.Errorf("this process has met more than %d time zones: send t.UTC()", maxZones))
	}
	return zone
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
