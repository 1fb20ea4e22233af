package dashboard_test

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

const gib = 1 << 30

// letters are those of peers' IDs.
const letters = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"

// makePeers makes so many peers, with so many CPUs each.
func makePeers(n, cpus int, origin time.Time) []ipc.NodeRow {
	names := []string{"ada", "grace", "barbara"}
	var peers []ipc.NodeRow
	for i := range n {
		name := []byte("12D3KooW")
		for k := range 44 {
			name = append(name, letters[id("peer", i, k)%uint64(len(letters))])
		}
		host := fmt.Sprintf("rack%d-%02d", i/20+1, i%20+1)
		if n <= len(names) {
			host = names[i]
		}
		p := ipc.NodeRow{
			PeerID: string(name), Alive: true, State: "ALIVE", Hostname: host, Platform: "linux/amd64",
			Version: "0.9.0", Tier: "namespaces", PID: 900 + i,
			Addrs:   []string{fmt.Sprintf("/ip4/10.0.%d.%d/tcp/4001", i/250, i%250+1)},
			Started: origin.Add(-time.Duration(i) * time.Hour), Reach: "public",
			Total:  map[string]float64{"CPU": float64(cpus), "memory": float64(cpus) * 2 * gib},
			Labels: map[string]string{"zone": []string{"a", "b", "c"}[i%3]},
			Store:  ipc.StoreUsage{Limit: int64(cpus) * gib / 2},
		}
		if i%8 == 1 {
			p.Total["GPU"] = 2
		}
		peers = append(peers, p)
	}
	return peers
}

func (f *fake) workers() int { return len(f.peers) * f.cpus }

func (f *fake) peerOf(worker int32) string { return f.peers[int(worker)/f.cpus%len(f.peers)].PeerID }

// asked counts the peers that answer.
func (f *fake) asked() ipc.Asked {
	a := ipc.Asked{Asked: len(f.peers)}
	for i := range f.peers {
		if f.peers[i].Alive {
			a.Answered++
		}
	}
	return a
}

// wave is a figure that goes up and down between 0 and 1, for each peer in its own way.
func wave(peer int, at time.Duration) float64 {
	x := at.Seconds() + float64(id("wave", peer)%1000)
	return 0.5 + 0.3*math.Sin(x/17) + 0.2*math.Sin(x/5.3+float64(peer))
}

// nodes are the peers as they are now.
func (f *fake) nodes(at time.Duration) *ipc.Rows[ipc.NodeRow] {
	rows := &ipc.Rows[ipc.NodeRow]{Total: len(f.peers), Peers: f.asked()}
	running, waiting := f.load(at)
	for i := range f.peers {
		p := f.peers[i]
		if !p.Alive {
			rows.Rows = append(rows.Rows, p)
			continue
		}
		p.Running, p.Workers = running[i], min(f.cpus, max(running[i], 1))
		if i == 0 {
			p.Pending = waiting
		}
		p.Free = map[string]float64{
			"CPU": float64(f.cpus - running[i]), "memory": p.Total["memory"] - float64(running[i])*gib/2,
		}
		w, share := wave(i, at), float64(running[i])/float64(f.cpus)
		total := int64(f.cpus) * 4 * gib
		p.Use = &ipc.MachineUse{
			CPUs: f.cpus, CPU: math.Min(1, share*(0.85+0.15*w)+0.02),
			Memory: int64(float64(total) * (0.2 + 0.4*share*w)), MemoryTotal: total,
			Disk: 310 * gib, DiskTotal: 960 * gib, OwnCPU: 0.04 + 0.3*share*w, OwnMemory: 80 << 20,
		}
		for g := range int(p.Total["GPU"]) {
			p.Use.GPUs = append(p.Use.GPUs, ipc.GPUUse{
				ID: fmt.Sprint(g), Name: "NVIDIA L4", Busy: share * w, Memory: int64(12 * w * gib),
				MemoryTotal: 24 * gib,
			})
		}
		p.Store.Used = int64(float64(p.Store.Limit) * 0.7 * w * math.Max(share, 0.1))
		p.Store.Objects = int(p.Store.Used >> 20)
		p.Store.Pinned = p.Store.Used / 3
		if f.name == "broken" && i == 0 {
			p.Store.Used, p.Store.Pinned, p.Store.Spilled, p.Store.Waiting = p.Store.Limit,
				p.Store.Limit*9/10, 14*gib, 3
			p.Store.MostJob, p.Store.MostBytes = f.jobs[0].id.String(), p.Store.Limit*8/10
			p.Use.Disk = 941 * gib
		}
		p.Links = f.links(i, at)
		rows.Rows = append(rows.Rows, p)
	}
	return rows
}

// links are those of a peer to a few others.
func (f *fake) links(i int, at time.Duration) []ipc.LinkRow {
	var links []ipc.LinkRow
	for k := 1; k <= min(len(f.peers)-1, 7); k++ {
		j := (i + k*k) % len(f.peers)
		if len(f.peers) <= 8 {
			j = (i + k) % len(f.peers)
		}
		if j == i || !f.peers[j].Alive {
			continue
		}
		moved := int64(at.Seconds() * float64(id("moves", i, j)%uint64(20<<20)))
		links = append(links, ipc.LinkRow{
			PeerID: f.peers[j].PeerID, Addr: cmp.Or(f.peers[j].Addrs...), Relayed: id("relay", i, j)%9 == 0,
			RTT: time.Duration(200+id("rtt", i, j)%4000) * time.Microsecond, Fetched: moved, Served: moved / 3,
			Rate: float64(90<<20) * wave(j, at),
		})
	}
	return links
}

// load is how many tasks run on each peer, and how many wait for a place.
func (f *fake) load(at time.Duration) (running []int, waiting int) {
	running = make([]int, len(f.peers))
	for i := range f.runs {
		switch r := &f.runs[i]; {
		case at >= r.start && at < r.end:
			running[int(r.worker)/f.cpus]++
		case at >= r.ready && at < r.start:
			waiting++
		}
	}
	return running, waiting
}

// series are figures of the last hour, one every ten seconds.
func (f *fake) series(from time.Time, at time.Duration) *ipc.Series {
	const step = 10 * time.Second
	s := &ipc.Series{Peers: f.asked()}
	begin := max(at-time.Hour, from.Sub(f.origin)).Truncate(step) + step
	for i := range f.peers {
		if !f.peers[i].Alive {
			continue
		}
		row := ipc.PeerSeries{PeerID: f.peers[i].PeerID, Values: map[string][]float64{}}
		for t := begin; t <= at; t += step {
			w := 0.8*wave(i, t/40) + 0.2*wave(i+1, t)
			row.Times = append(row.Times, f.origin.Add(t).UnixMilli())
			for name, v := range map[string]float64{
				"cpu": 0.9 * w, "memory": w * 9 * gib, "store": w * 2 * gib, "disk": 3 * gib,
				"running": math.Floor(w * float64(f.cpus)), "waiting": math.Floor(900 * w),
				"ended": 40 * w, "failed": math.Floor(1.2 * w), "received": 60 * w * (1 << 20),
				"sent": 40 * (1 - w) * (1 << 20), "raygo_cpu": 0.3 * w, "raygo_memory": 80 << 20,
			} {
				row.Values[name] = append(row.Values[name], v)
			}
			if f.peers[i].Total["GPU"] > 0 {
				row.Values["gpu"] = append(row.Values["gpu"], w)
				row.Values["gpu_memory"] = append(row.Values["gpu_memory"], w*24*gib)
			}
		}
		s.Rows = append(s.Rows, row)
	}
	return s
}
