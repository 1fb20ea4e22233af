package worlds_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/rigs/world"
	"github.com/raygo/raygo/internal/testmode"
)

var (
	count = flag.Int("worlds", 48, "seeds that TestWorlds runs")
	peers = flag.Int("peers", 0, "peers of each world, 0: drawn")
	words = flag.String("words", "",
		"steps that name one of these, separated by commas, are the transcript of a failure")
	first = flag.Uint64("first", 1, "the first of them")

	publish = flag.String("publish", "", "always, on-need or random for all worlds; by default the seed decides")

	neighbours = flag.Int("neighbours", 0, "neighbours of each peer in the worlds; its other links are idle; 0: all")
)

// limit is how long a world's work may take after its last fault.
const limit = 90 * time.Second

// publishingOf lets the worlds of consecutive seeds take turns with the settings, unless the flag names one. Half of
// them have the default.
func publishingOf(seed uint64) msg.Publishing {
	named := map[string]msg.Publishing{
		"always": msg.PublishAlways, "on-need": msg.PublishOnNeed, "random": msg.PublishAtRandom,
	}
	if setting, ok := named[*publish]; ok {
		return setting
	}
	// The low bits of a seed choose the kind of its world.
	turns := [...]msg.Publishing{msg.PublishOnNeed, msg.PublishAtRandom, msg.PublishOnNeed, msg.PublishAlways}
	return turns[(seed+seed/4)%4]
}

// once runs the world of a seed and fails with a transcript.
func once(t *testing.T, seed uint64, o world.Options) {
	o.Peers = *peers
	if o.Made == world.Newest {
		o.Publishing = publishingOf(seed)
	}
	if *words != "" {
		o.Trace = 1 << 18
	}
	w := world.Random(seed, o)
	if err := w.Finish(limit); err != nil {
		if *words != "" {
			t.Logf("transcript:\n%s", w.Transcript(strings.Split(*words, ",")...))
		}
		if o.Medium {
			t.Fatalf("%v\nrun it with: go test ./internal/rigs/worlds -run MediumValues -first %d -worlds 1", err, seed)
		}
		if o.Neighbours == 0 {
			keep(seed)
		}
		t.Errorf("%v\nrun it with: go test ./internal/rigs/worlds -run 'TestWorlds/seed=%d$' "+
			"-first %d -worlds 1 -neighbours %d -words ' '", err, seed, seed, o.Neighbours)
	}
}

// old is a seed that failed once, and what worlds had by then.
type old struct {
	seed uint64
	made world.Age
}

var ages = map[string]world.Age{"": world.Newest, "plain": world.Plain, "second": world.Second, "third": world.Third}

// kept are the seeds that failed once, in testdata/seeds: they run first, those
// that are said to be plain or second without what came to the worlds later.
func kept(t *testing.T) (seeds []old) {
	text, err := os.ReadFile(keptFile)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(string(text), "\n") {
		word, kind, _ := strings.Cut(line, " ")
		if word == "" {
			continue
		}
		seed, err := strconv.ParseUint(word, 10, 64)
		if err != nil {
			t.Fatalf("%s: %v", keptFile, err)
		}
		made, ok := ages[kind]
		if !ok {
			t.Fatalf("%s: what is %q?", keptFile, kind)
		}
		seeds = append(seeds, old{seed, made})
	}
	return seeds
}

var keeping sync.Mutex

// keep adds a seed that failed to those that run first.
func keep(seed uint64) {
	keeping.Lock()
	defer keeping.Unlock()
	text, _ := os.ReadFile(keptFile)
	line := fmt.Sprintln(seed)
	if *peers == 0 && !strings.HasPrefix(string(text), line) && !strings.Contains(string(text), "\n"+line) {
		_ = os.WriteFile(keptFile, append(text, line...), 0o644) // a tree that cannot be written to has the log
	}
}

var keptFile = filepath.Join("testdata", "seeds")

func TestMain(m *testing.M) {
	testmode.MostlyComputes()
	m.Run()
}

// All invariants of the design in worlds of 3 to 50 peers, most of them with faults.
// behaviours 234, 235, 236, 108
func TestWorlds(t *testing.T) {
	seeds := kept(t)
	n := *count
	if testmode.Reduced() {
		n = min(n, 30)
	}
	for i := range n {
		seeds = append(seeds, old{seed: *first + uint64(i)})
	}
	for _, s := range seeds {
		t.Run(fmt.Sprintf("seed=%d", s.seed), func(t *testing.T) {
			t.Parallel()
			once(t, s.seed, world.Options{Made: s.made, Neighbours: *neighbours})
		})
	}
}

// The same invariants hold where most links are idle. .ci/run neighbours has more seeds.
func TestTwoNeighbours(t *testing.T) {
	o := world.Options{Neighbours: 2}
	for seed := range testmode.Seeds(5) {
		t.Run(fmt.Sprintf("seed=%d", seed+1), func(t *testing.T) {
			t.Parallel()
			once(t, seed+1, o)
			actorWorld(t, seed+1, o)
			failoverWorld(t, seed+1, o)
		})
	}
}

// In this world an owner is deposed while the deletion of an object waits for its log.
func TestADeposedOwnerDeletesWhatItWasAboutToFree(t *testing.T) {
	actorWorld(t, 1799515614003, world.Options{Medium: true})
}

// The same invariants hold for values of medium size, which get second copies and travel in pipelines.
func TestMediumValues(t *testing.T) {
	o := world.Options{Medium: true}
	n := (*count + 7) / 8
	if testmode.Reduced() {
		n = min(n, 3)
	}
	for seed := *first; seed < *first+uint64(n); seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			once(t, seed, o)
			actorWorld(t, seed, o)
			failoverWorld(t, seed, o)
		})
	}
}
