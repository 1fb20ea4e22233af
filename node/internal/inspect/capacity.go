package inspect

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// These bound the JSON of one request, and of all that a peer keeps, in bytes.
const (
	maxCapacity   = 64 << 10
	maxCapacities = 4 * maxCapacity
)

// capacity has the newest requests for machines that this peer's processes have made.
type capacity struct {
	mu sync.Mutex
	// leases has the requests by their Job.
	leases map[string]capacityLease
}

// capacityLease is a request, which is void after ends.
type capacityLease struct {
	request ipc.Capacity
	size    int // bytes of JSON
	ends    time.Time
}

// set stores a request in JSON and renews its lease, unless a newer one with the same Job is still in force.
func (c *capacity) set(now time.Time, text string) error {
	if len(text) > maxCapacity {
		return fmt.Errorf("the request has %d bytes, and the limit is %d: ask for fewer kinds of bundle",
			len(text), maxCapacity)
	}
	var request ipc.Capacity
	if err := json.Unmarshal([]byte(text), &request); err != nil {
		return fmt.Errorf("read the request for resources: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expire(now)
	earlier, known := c.leases[request.Job]
	if known && earlier.request.Made > request.Made {
		return nil
	}
	size := len(text) - earlier.size
	for _, l := range c.leases {
		size += l.size
	}
	if size > maxCapacities {
		return fmt.Errorf("the requests at this peer would have %d bytes, and the limit is %d: "+
			"ask for fewer kinds of bundle", size, maxCapacities)
	}
	if c.leases == nil {
		c.leases = map[string]capacityLease{}
	}
	c.leases[request.Job] = capacityLease{request, len(text), now.Add(ipc.CapacityLease)}
	return nil
}

// get returns the requests that are in force.
func (c *capacity) get(now time.Time) (requests []ipc.Capacity) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expire(now)
	for _, l := range c.leases {
		requests = append(requests, l.request)
	}
	return requests
}

func (c *capacity) expire(now time.Time) {
	maps.DeleteFunc(c.leases, func(_ string, l capacityLease) bool { return now.After(l.ends) })
}

// addUpRequests keeps the newest of the Requests with each Job, and sets Requested to their sum.
func addUpRequests(s *ipc.ClusterStatus) {
	s.Requests = unique(s.Requests, func(r *ipc.Capacity) string { return r.Job },
		func(a, b *ipc.Capacity) bool { return a.Made > b.Made })
	if len(s.Requests) == 0 {
		return
	}
	slices.SortFunc(s.Requests, func(a, b ipc.Capacity) int { return cmp.Compare(a.Job, b.Job) })
	s.Requested = new(ipc.Capacity)
	for _, r := range s.Requests {
		s.Requested.Bundles = append(s.Requested.Bundles, r.Bundles...)
		if r.Job == "" {
			s.Requested.Made = r.Made
		}
	}
}
