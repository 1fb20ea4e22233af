package inspect

import (
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/raygo/raygo/sdk/ipc"
)

const maxCapacity = 64 << 10 // bytes of JSON

// capacity is the newest request for machines that a process of this peer has made. It is void after ends.
type capacity struct {
	mu      sync.Mutex
	request *ipc.Capacity
	ends    time.Time
}

// set stores a request in JSON and renews its lease, unless a newer request is still in force.
func (c *capacity) set(now time.Time, text string) error {
	if len(text) > maxCapacity {
		return fmt.Errorf("the request has %d bytes, and the limit is %d: ask for fewer kinds of bundle",
			len(text), maxCapacity)
	}
	request := new(ipc.Capacity)
	if err := json.Unmarshal([]byte(text), request); err != nil {
		return fmt.Errorf("read the request for resources: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.After(c.ends) || newerCapacity(request, c.request) == request {
		c.request, c.ends = request, now.Add(ipc.CapacityLease)
	}
	return nil
}

func (c *capacity) get(now time.Time) *ipc.Capacity {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.After(c.ends) {
		return nil
	}
	return c.request
}

// newerCapacity returns a unless b was made later. Either may be nil.
func newerCapacity(a, b *ipc.Capacity) *ipc.Capacity {
	if a == nil || b != nil && b.Made > a.Made {
		return b
	}
	return a
}
