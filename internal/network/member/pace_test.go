package member

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/platform"
)

// bottleneck is a link with an endless queue, as TCP sees it before any packet is lost.
type bottleneck struct {
	rate float64 // bytes per second
	trip time.Duration
	// freeAt is when it has sent all that is queued.
	freeAt time.Time
}

// sender is a connection over a bottleneck, whose kernel sends whatever it is given at once.
type sender struct {
	window  window
	state   platform.Sending
	flying  []packet
	arrived int
}

type packet struct{ sent, acked time.Time }

const segment = 1448

// step takes the acknowledgements that have come, and sends up to most bytes.
func (s *sender) step(now time.Time, link *bottleneck, most int) {
	for len(s.flying) > 0 && !s.flying[0].acked.After(now) {
		s.state.RoundTrip += (s.flying[0].acked.Sub(s.flying[0].sent) - s.state.RoundTrip) / 8
		s.flying, s.arrived = s.flying[1:], s.arrived+segment
	}
	s.state.Backlog = len(s.flying) * segment
	for range min(s.window.room(now, s.state), most) / segment {
		if link.freeAt.Before(now) {
			link.freeAt = now
		}
		link.freeAt = link.freeAt.Add(time.Duration(segment / link.rate * float64(time.Second)))
		s.flying = append(s.flying, packet{now, link.freeAt.Add(link.trip)})
		s.window.wrote(segment)
	}
}

func TestTransfersFillALinkButNotItsQueue(t *testing.T) {
	const length = time.Minute
	for name, c := range map[string]struct {
		link    bottleneck
		senders int
		chat    time.Duration // for so long the connections first carry only small messages
	}{
		"a slow uplink":         {bottleneck{rate: 64e3, trip: 20 * time.Millisecond}, 2, 0},
		"four lanes":            {bottleneck{rate: 128e3, trip: 20 * time.Millisecond}, 4, 0},
		"after an hour of chat": {bottleneck{rate: 64e3, trip: 20 * time.Millisecond}, 1, time.Hour},
		"a satellite":           {bottleneck{rate: 2e6, trip: 700 * time.Millisecond}, 1, 0},
		"a fast and far link":   {bottleneck{rate: 30e6, trip: 150 * time.Millisecond}, 1, 0},
	} {
		link, now := &c.link, time.Unix(1e9, 0)
		senders := make([]sender, c.senders)
		for i := range senders {
			senders[i].state = platform.Sending{RoundTrip: link.trip, Segment: segment}
		}
		for end := now.Add(c.chat); now.Before(end); now = now.Add(time.Second) {
			senders[0].step(now, link, segment)
		}
		senders[0].arrived = 0
		var longest time.Duration
		for end := now.Add(length); now.Before(end); now = now.Add(lastLookPause) {
			for i := range senders {
				senders[i].step(now, link, maxCredit)
			}
			longest = max(longest, link.freeAt.Sub(now))
		}
		arrived := 0
		for i := range senders {
			arrived += senders[i].arrived
		}
		// The window takes some round trips to grow. The failure detector suspects a peer whose answer takes 1.5 s.
		if used := float64(arrived) / link.rate / length.Seconds(); used < 0.85 || longest > 1500*time.Millisecond {
			t.Errorf("%s: %.0f%% of the link was used, and its queue grew to %s", name, 100*used, longest)
		}
	}
}

// useLink lets senders transfer for a time. Another program fills its queue up to the length foreign, and each sender's
// TCP allows it the part fair of that. It returns the part of the link that the senders got, and the longest queue.
func useLink(
	link *bottleneck, senders []sender, from time.Time, length, foreign time.Duration, fair float64,
) (used float64, longest time.Duration) {
	for now := from; now.Sub(from) < length; now = now.Add(lastLookPause) {
		for i := range senders {
			s, most := &senders[i], maxCredit
			if foreign > 0 {
				most = int(fair * link.rate * lastLookPause.Seconds())
			}
			s.arrived, s.state.Segment = 0, segment
			s.state.RoundTrip = cmp.Or(s.state.RoundTrip, link.trip+max(link.freeAt.Sub(now), 0))
			s.step(now, link, most)
			used += float64(s.arrived) / link.rate / length.Seconds()
		}
		if full := now.Add(foreign); link.freeAt.Before(full) {
			link.freeAt = full
		}
		longest = max(longest, link.freeAt.Sub(now))
	}
	return used, longest
}

func TestTransfersKeepTheirShareBesideOtherTraffic(t *testing.T) {
	const length, fair = 3 * time.Minute, 1.0 / 3
	for _, milliseconds := range []time.Duration{300, 750, 950, 1000, 1500, 2400} {
		link, senders := &bottleneck{rate: 1e6, trip: 20 * time.Millisecond}, make([]sender, 2)
		now, foreign := time.Unix(1e9, 0), milliseconds*time.Millisecond
		useLink(link, senders, now.Add(-time.Minute), time.Minute, foreign, fair) // The windows grow.
		used, _ := useLink(link, senders, now, length, foreign, fair)
		if used < 0.6*2*fair {
			t.Errorf("beside a queue of %s, two of three connections got %.0f%% of the link", foreign, 100*used)
		}
		now = now.Add(length)
		_, atFirst := useLink(link, senders, now, contestPeriod, 0, 0)
		_, later := useLink(link, senders, now.Add(contestPeriod), length, 0, 0)
		// The failure detector closes a connection after 5 s, and suspects a peer after 1.5 s.
		if atFirst >= 5*time.Second || later > 1500*time.Millisecond {
			t.Errorf("after a foreign queue of %s, their own grew to %s, and later to %s", foreign, atFirst, later)
		}
	}
}

func TestTransfersDoNotTakeEachOtherForForeignTraffic(t *testing.T) {
	const apart = 13 * time.Second
	for _, rate := range []float64{64e3, 250e3, 2e6} {
		link, senders := &bottleneck{rate: rate, trip: 20 * time.Millisecond}, make([]sender, 6)
		now := time.Unix(1e9, 0)
		for n := range 20 {
			useLink(link, senders[:min(n+1, len(senders))], now, apart, 0, 0)
			now = now.Add(apart)
		}
		for i := range senders {
			if !senders[i].window.contestEnds.IsZero() {
				t.Errorf("at %g bytes a second, connection %d has stopped yielding", rate, i)
			}
		}
	}
}

// pacedPair returns a paced connection over loopback, and its other end.
func pacedPair(t *testing.T) (out, in net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if out, err = net.Dial("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if in, err = l.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { out.Close(); in.Close() })
	return wrapSocket(out), in
}

func TestAPacedWriteArrivesWhole(t *testing.T) {
	out, in := pacedPair(t)
	sent := make([]byte, 5<<20)
	rand.Read(sent)
	go func() { out.Write(sent); out.Close() }()
	if got, err := io.ReadAll(in); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes arrived: %v", len(got), len(sent), err)
	}
}

func TestAPacedWriteThatWaitsStillEnds(t *testing.T) {
	tooMuch := make([]byte, 64<<20)
	out, in := pacedPair(t)
	out.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
	if _, err := out.Write(tooMuch); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("past its deadline: %v", err)
	}
	out.SetWriteDeadline(time.Time{})
	out.(*paced).window, out.(*paced).credit = window{}, 0 // so that the window holds it back, and not the kernel
	in.Close()
	if _, err := out.Write(tooMuch); err == nil {
		t.Error("a connection that was reset took everything")
	}
}
