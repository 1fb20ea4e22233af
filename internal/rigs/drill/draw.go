package drill

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A Drill is one program in one cluster with one or two faults. Its strings are keys of this
// package's tables.
type Drill struct {
	// Start is the key in starts that says how the program is started.
	Start string
	// Peers is the number of peers that run tasks, from 1 to 5.
	Peers int
	// Uses are the keys in uses of the features that the program uses.
	Uses []string
	// Fault is the key in faults of what goes wrong.
	Fault string
	// Role is the key in roles that says which machines suffer the fault.
	Role string
	// Then and ThenRole are the same for a second fault, or empty. In a name they begin with "then-".
	Then, ThenRole string
	// Keys says that other programs use the registry's keys meanwhile. Its word is "keys".
	Keys bool
	// Network is Hubs, NoRelays, or "" for a flat network with relays. Only a name chooses it.
	Network string
	// Seed decides the moment and the length of the fault, and where actors run.
	Seed uint64
}

// A start is a way to start a program.
type start struct {
	// from is the kind of machine on which the program is started or submitted.
	from Kind
	// detached says that the job outlives its driver.
	detached bool
	// submitted says that the program is submitted to run in the cluster, and is not a local
	// driver.
	submitted bool
}

var starts = map[string]start{
	"peer":            {from: Server},
	"laptop":          {from: Client},
	"up":              {from: Transient},
	"detached":        {from: Server, detached: true},
	"laptop-detached": {from: Client, detached: true},
	"submitted":       {from: Client, submitted: true},
	"peer-submitted":  {from: Server, submitted: true},
	"up-submitted":    {from: Transient, submitted: true},
}

// The networks of a drill, besides the flat one.
const (
	// Hubs puts each machine but two servers behind a router of its own. Such a drill has only one fault, since the
	// loss of both relays would cut off machines that are no victims.
	Hubs = "hubs"
	// NoRelays turns relays off, so that a broken link stays broken.
	NoRelays = "no-relays"
)

// sizes maps the words for a cluster's size in a drill's name to Drill.Peers.
var sizes = map[string]int{"1-peers": 1, "2-peers": 2, "3-peers": 3, "4-peers": 4, "5-peers": 5}

// String is the drill's name, from which Draw makes it again.
func (d Drill) String() string {
	used := strings.Join(d.Uses, ",")
	if len(d.Uses) == len(uses) {
		used = "everything"
	}
	if d.Keys {
		used += ",keys"
	}
	if d.Network != "" {
		used += "," + d.Network
	}
	blows := d.Fault + "," + d.Role
	if d.Then != "" {
		blows += "," + then + d.Then + "," + then + d.ThenRole
	}
	return fmt.Sprintf("%s,%d-peers,%s,%s,%d", d.Start, d.Peers, used, blows, d.Seed)
}

// then begins the words for the second fault.
const then = "then-"

func (d Drill) worstHarm() harm { return max(faults[d.Fault].harm, faults[d.Then].harm) }

// mayCutAllCopies reports whether a power cut may hit every copy of a log's last entries. Only --job-log sync
// promises to outlive that.
func (d Drill) mayCutAllCopies() bool {
	cutsFirst := d.Fault == "power-cut" && (d.Role == "at-all" || d.Peers == 1)
	return cutsFirst || d.Then == "power-cut"
}

// Draw returns the drill that a name describes. A name is a comma-separated list of keys of the
// tables, in any order. What it leaves open is chosen at random from seed, and a number in the name
// replaces that seed. A name with a fault has a second one only if it says so, and one with uses has keys only then.
func Draw(name string, seed uint64) (Drill, error) {
	var words, used []string
	hasKeys, network := false, ""
	for word := range strings.SplitSeq(name, ",") {
		number, err := strconv.ParseUint(word, 10, 64)
		switch {
		case err == nil:
			seed = number
		case word == "keys":
			hasKeys = true
		case word == Hubs || word == NoRelays:
			network = word
		case word == "everything":
			used = keys(uses)
		case uses[word].begin != nil:
			used = append(used, word)
		case word != "":
			words = append(words, word)
		}
	}
	namesFault := slices.ContainsFunc(words, func(word string) bool { return faults[word].do != nil })
	r := rand.New(rand.NewPCG(seed, 0))
	choose := func(among []string) string {
		chosen := among[r.IntN(len(among))]
		i := slices.IndexFunc(words, func(word string) bool { return slices.Contains(among, word) })
		if i >= 0 {
			chosen = words[i]
			words = slices.Delete(words, i, i+1)
		}
		return chosen
	}
	d := Drill{
		Start: choose(keys(starts)), Peers: sizes[choose(keys(sizes))], Uses: used,
		Fault: choose(keys(faults)), Role: choose(keys(roles)), Network: network, Seed: seed,
	}
	d.Keys = hasKeys || (len(used) == 0 && r.IntN(2) == 0)
	namesSecond := len(words) > 0 && strings.HasPrefix(words[0], then)
	// An early fault leaves the roles unknown, so it comes alone.
	if !faults[d.Fault].early && network != Hubs && (namesSecond || (!namesFault && r.IntN(2) == 0)) {
		for i := range words {
			words[i] = strings.TrimPrefix(words[i], then)
		}
		d.Then = choose(slices.DeleteFunc(keys(faults), func(name string) bool { return faults[name].early }))
		d.ThenRole = choose(keys(roles))
	}
	if len(words) > 0 {
		return d, fmt.Errorf("a drill cannot have %q: take some of %v, and one each of %v, %v, %v and %v; "+
			"you may add keys, hubs or no-relays, then-FAULT and then-ROLE",
			words, keys(uses), keys(starts), keys(sizes), keys(faults), keys(roles))
	}
	// One feature can hide what another lacks, so some drills use few.
	for share := 0.1 + r.Float64(); len(d.Uses) == 0; {
		d.Uses = slices.DeleteFunc(keys(uses), func(string) bool { return r.Float64() > share })
	}
	return d, nil
}

func keys[V any](table map[string]V) []string { return slices.Sorted(maps.Keys(table)) }

var (
	names   = flag.String("drill", "", "run the drills of these `NAMES`, separated by spaces; a part of a name will do")
	howMany = flag.Uint64("drills", 0, "run so many drawn drills, for each name of -drill")
	first   = flag.Uint64("first", 1, "the seed of the first of them")
)

// Chosen returns the drills that the test's flags -drill and -drills ask for. Without those flags
// it returns one drill for each name in sample.
func Chosen(t *testing.T, sample ...string) (all []Drill) {
	t.Helper()
	if *names != "" || *howMany > 0 {
		sample = strings.Split(*names, " ")
	}
	for _, name := range sample {
		for range max(1, *howMany) {
			d, err := Draw(name, *first+uint64(len(all)))
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, d)
		}
	}
	return all
}
