package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/machine"
)

// askLimit bounds how long the running peer may take to answer the doctor.
const askLimit = 10 * time.Second

// reachability checks how other machines reach the peer at socket. If no peer runs there, it lists
// this machine's addresses.
func reachability(ctx context.Context, socket string) []machine.Finding {
	row := &ipc.NodeRow{}
	if err := askPeer(ctx, socket, ipc.QueryResources, row); err != nil {
		return []machine.Finding{
			{Name: "peer", OK: true, Value: fmt.Sprintf("none answers at %s, so reachability is unknown", socket)},
			interfaces(),
		}
	}
	return append([]machine.Finding{
		{Name: "peer", OK: true, Value: row.PeerID + " at " + socket}, listens(row), reached(row),
	}, crossings(row)...)
}

// askPeer sends the query op to the peer at socket, and decodes its reply into answer.
func askPeer(ctx context.Context, socket, op string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var d net.Dialer
	c, err := d.DialContext(ctx, "unix", socket)
	if err != nil {
		return err
	}
	conn := ipc.NewConn(c.(*net.UnixConn), 0)
	defer conn.Close()
	_, _, err = conn.Handshake(ctx, &ipc.Hello{Role: ipc.RoleCommand, PID: os.Getpid(), Program: "raygo-peer doctor"})
	if err != nil {
		return err
	}
	if err := conn.Send(func(b []byte) []byte {
		return ipc.AppendNumbered(b, ipc.TypeQuery, 1, &ipc.Query{Op: op})
	}); err != nil {
		return err
	}
	_ = conn.SetReadDeadline(time.Now().Add(askLimit))
	for {
		t, b, err := conn.Read()
		if err != nil {
			return err
		}
		if t != ipc.TypeAnswer {
			continue
		}
		var a ipc.Answer
		if _, err := ipc.ParseNumbered(b, &a); err != nil {
			return err
		}
		if a.Failure != nil {
			return a.Failure
		}
		return ipc.Unmarshal(a.Body, answer)
	}
}

// interfaces returns a finding with the IP addresses at which other machines may reach this one.
func interfaces() machine.Finding {
	f := machine.Finding{Name: "addresses", OK: true, Value: "loopback only"}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return machine.Finding{Name: f.Name, Value: err.Error(), Advice: "allow this user to list network interfaces"}
	}
	var have []string
	for _, a := range all {
		n, ok := a.(*net.IPNet)
		if !ok || !n.IP.IsGlobalUnicast() {
			continue
		}
		kind := "public"
		if n.IP.IsPrivate() {
			kind = "private"
		}
		have = append(have, n.IP.String()+" ("+kind+")")
	}
	if len(have) > 0 {
		f.Value = strings.Join(have, ", ")
	}
	return f
}

// listens returns a finding with the peer's addresses, which is a problem if there are none.
func listens(r *ipc.NodeRow) machine.Finding {
	f := machine.Finding{Name: "listens at", OK: len(r.Addrs) > 0, Value: "no address"}
	if f.OK {
		f.Value = strings.Join(r.Addrs, " ")
	} else {
		f.Advice = "other peers cannot connect to this one; pass --listen, for example /ip4/0.0.0.0/tcp/4001"
	}
	return f
}

// reached reports whether others reach the peer directly, by relay, or not at all.
func reached(r *ipc.NodeRow) machine.Finding {
	f := machine.Finding{Name: "reachable", Value: "not known yet", Advice: strings.Join(r.Advice, "; ")}
	relay := slices.Contains(r.Ways, "relay")
	switch {
	case r.Reach == "public" || r.Reach == "unknown":
		f.OK, f.Value = true, "assumed"
	case r.Reach == "local":
		f.OK, f.Value = true, "from this machine only; use --listen to accept others"
	case r.Reach == "private" && relay:
		f.OK, f.Value = true, "not by every peer"
	case r.Reach == "private":
		f.Value = "from nowhere: it cannot be dialled, and has no relay"
	case r.Reach == "none":
		f.Value = "from nowhere"
	}
	if links := len(r.Links); links > 0 {
		relayed := 0
		for _, l := range r.Links {
			if l.Relayed {
				relayed++
			}
		}
		f.Value += fmt.Sprintf("; %d links to other peers, %d of them through a relay", links, relayed)
		f.OK = f.OK && relayed == 0 // The advice names the relays, and the port to open.
	}
	return f
}

// crossings reports which kinds of NAT traversal are on.
func crossings(r *ipc.NodeRow) (all []machine.Finding) {
	needed := r.Reach == "private" && !slices.Contains(r.Ways, "relay")
	for _, w := range []struct{ name, way, advice string }{
		{"relay", "relay", "behind a router: start this peer without --no-relay"},
		{"hole punching", "hole-punch", "behind a router: it needs a relay, so start this peer without --no-relay"},
		{
			"port mapping", "port-map",
			"behind your own router: --port-map asks it to forward the port (needs UPnP or NAT-PMP)",
		},
	} {
		on := slices.Contains(r.Ways, w.way)
		f := machine.Finding{Name: w.name, OK: on || !needed, Value: "off", Advice: w.advice}
		if on {
			f.Value, f.Advice = "on", ""
		}
		all = append(all, f)
	}
	return all
}
