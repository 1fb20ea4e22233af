package inspect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

func TestRequestsForCapacityAreBoundedAndEnd(t *testing.T) {
	var c capacity
	now := time.Now()
	large := func(job int) string {
		return fmt.Sprintf(`{"job_id":"%d"}`, job) + strings.Repeat(" ", maxCapacity-100)
	}
	const fit = maxCapacities / maxCapacity
	for i := range 2 * fit { // a renewal takes no more room
		if err := c.set(now, large(i%fit)); err != nil {
			t.Fatal(err)
		}
	}
	if c.set(now, large(fit)) == nil {
		t.Error("a request past the bound was taken")
	}
	later := now.Add(2 * ipc.CapacityLease)
	err := c.set(later, large(fit))
	if got := c.get(later); err != nil || len(got) != 1 {
		t.Errorf("after their leases, there are %d requests, and the error %v", len(got), err)
	}
}
