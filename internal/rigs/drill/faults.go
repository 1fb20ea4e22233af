package drill

import (
	"slices"
	"time"
)

// A fault is something that goes wrong at the machines in run.victims. Peers that it leaves down
// are started again later in the run.
type fault struct {
	// do injects the fault, and returns when it is over or the victims are down.
	do   func(r *run)
	harm harm
	// early says that the fault comes while the program begins, before the job has settled at its
	// peers.
	early bool
}

// harm is the worst that a fault may do.
type harm int

// The harms, the least first.
const (
	delays harm = iota // It is over within the grace period, so no result may change.
	stalls             // It lasts longer, but no machine is given up. Only requests to the registry may time out.
	cuts               // The victims run on, and they and the others may give each other up.
	stops              // The victims' processes end.
)

// newcomer is the name of a machine that joins during the run.
const newcomer = "new"

var faults = map[string]fault{
	"short-silence": {harm: delays, do: func(r *run) { r.silence(0.03, 0.5) }},
	"silence":       {harm: delays, do: func(r *run) { r.silence(0.5, 0.97) }},
	"early-silence": {harm: delays, early: true, do: func(r *run) { r.silence(0.2, 0.97) }},
	"flapping": {harm: delays, do: func(r *run) {
		r.silence(0.3, 0.9)
		r.wait(0.2, 0.3)
		r.silence(0.3, 0.9)
	}},
	"long-silence": {harm: cuts, do: func(r *run) { r.silence(1.1, 2.5) }},
	"broken-link":  {harm: delays, do: func(r *run) { r.breakLink(0.3, 0.9) }},
	"lost-link":    {harm: cuts, do: func(r *run) { r.breakLink(1.1, 2.5) }},
	"kill":         {harm: stops, do: func(r *run) { r.stop(r.Kill) }},
	"power-off":    {harm: stops, do: func(r *run) { r.stop(r.Crash) }},
	"drain":        {harm: stops, do: (*run).drain},
	"power-cycle": {harm: stops, do: func(r *run) {
		r.stop(r.Crash)
		r.wait(0.05, 1.5)
		r.restart()
	}},
	"restart-alone": {harm: stops, do: func(r *run) {
		r.stop(r.Kill)
		r.Silence(r.running())
		r.restart()
		r.race()
		r.wait(0.3, 0.7)
		r.Heal()
	}},
	"power-cut": {harm: stops, do: func(r *run) {
		r.stop(r.CutPower)
		r.wait(0.05, 1.5)
		r.restart()
	}},
	"reject":         {harm: cuts, do: func(r *run) { r.part(r.Reject, 0.1, 2) }},
	"full-disk":      {harm: delays, do: func(r *run) { r.fillDisks(0.05, 0.8) }},
	"long-full-disk": {harm: stalls, do: func(r *run) { r.fillDisks(1.1, 2.5) }},
	"newcomer":       {harm: delays, do: (*run).addNewcomer},
}

// roles maps each role to a function that lists the machines which have it. The function of
// "at-all" is nil, which stands for all servers at once.
var roles = map[string]func(r *run) []string{
	"at-program":  func(r *run) []string { return []string{r.programAt} },
	"at-home":     func(r *run) []string { return []string{r.home} },
	"at-owner":    func(r *run) []string { return []string{r.owner} },
	"at-follower": func(r *run) []string { return r.followers },
	"at-host":     func(r *run) []string { return []string{r.host} },
	"at-bystander": func(r *run) []string {
		return without(r.servers, append([]string{r.programAt, r.owner, r.host}, r.followers...))
	},
	"at-all": nil,
}

// strike injects a fault at the machines that have a role, unless no server runs.
func (r *run) strike(f fault, role string) {
	if len(without(r.servers, r.down)) == 0 {
		return
	}
	r.victims = r.chooseVictims(role)
	began := time.Now()
	f.do(r)
	r.blows = append(r.blows, blow{f.harm, r.victims, began})
}

// chooseVictims returns the machines that suffer the fault. Except for "at-all", that is one
// running machine with the role, or any server if none has the role.
func (r *run) chooseVictims(name string) []string {
	role := roles[name]
	if role == nil {
		return without(r.servers, r.down)
	}
	among := without(role(r), append([]string{""}, r.down...))
	if len(among) == 0 {
		among = without(r.servers, r.down)
	}
	return []string{among[r.rand.IntN(len(among))]}
}

// wait lets between least and most grace periods pass.
func (r *run) wait(least, most float64) {
	time.Sleep(time.Duration((least + (most-least)*r.rand.Float64()) * float64(r.Grace())))
}

// silence cuts each victim off from all other machines, for between least and most grace periods.
func (r *run) silence(least, most float64) { r.part(r.Silence, least, most) }

// part is silence by some means.
func (r *run) part(how func(groups ...[]string), least, most float64) {
	r.logf("%v fall silent", r.victims)
	how(slices.Collect(slices.Chunk(r.victims, 1))...)
	r.race()
	r.wait(least, most)
	r.Heal()
	r.logf("the silence ends")
}

// breakLink breaks the link between the first victim and one other machine, if possible the job's
// owner, for between least and most grace periods. Both become victims, since the cluster may give
// up either.
func (r *run) breakLink(least, most float64) {
	victim := r.victims[0]
	others := without(append([]string{r.owner, r.programAt, r.host}, r.servers...), r.down)
	others = without(others, []string{victim})
	if len(others) == 0 {
		return
	}
	r.victims = []string{victim, others[0]}
	r.logf("the link of %v breaks", r.victims)
	mend := r.BreakLink(victim, others[0])
	r.race()
	r.wait(least, most)
	mend()
	r.logf("the link is back")
}

// fillDisks leaves the victims no room for between least and most grace periods.
func (r *run) fillDisks(least, most float64) {
	r.logf("the disks of %v are full", r.victims)
	for _, name := range r.victims {
		makeRoom := r.FillDisk(name)
		defer makeRoom()
	}
	r.race()
	r.wait(least, most)
	r.logf("there is room again")
}

// addNewcomer starts a peer that cannot reach its cluster for longer than the grace period, while programs there ask
// for names. It is the only victim.
func (r *run) addNewcomer() {
	if _, has := r.kinds[newcomer]; has {
		return
	}
	r.logf("a newcomer starts, cut off")
	r.victims = []string{newcomer}
	r.kinds[newcomer] = Server
	r.StartCutOff(newcomer)
	r.shareDialers()
	r.wait(0, 1.3)
	r.race()
	r.wait(1.3, 1.5)
	r.Heal()
	r.logf("the newcomer reaches the others")
	r.startScribe(newcomer)
}

// endDriverAt ends the driver if it runs on that machine. What it notes from then on does not count: a simulated peer
// takes a while to exit, and the driver would see the simulation kill every worker.
func (r *run) endDriverAt(name string, when time.Time) {
	if name == r.home && !r.start.submitted && r.driverEnded.IsZero() {
		r.driverEnded = when
		r.endDriver()
	}
}

// stop ends the peer of each victim by calling how, and marks it as down. A driver on such a
// machine ends with it.
func (r *run) stop(how func(name string)) {
	for _, name := range r.victims {
		r.logf("%s stops", name)
		began := time.Now()
		how(name)
		r.endDriverAt(name, began)
		r.down = append(r.down, name)
	}
}

// restart starts the peers that are down. A client does not come back, since it lives for one program.
func (r *run) restart() {
	for _, name := range r.down {
		if r.kinds[name] != Client {
			r.logf("%s starts again", name)
			r.Start(name, r.kinds[name])
			r.startScribe(name)
			r.down = without(r.down, []string{name})
			r.shareDialers()
		}
	}
}

func (r *run) running() []string { return without(keys(r.kinds), r.down) }

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(some, name) })
}
