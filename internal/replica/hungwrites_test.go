package replica

import (
	"testing"
	"time"
)

func TestALeaderWhoseDiskHangsStepsDown(t *testing.T) {
	c := newCluster(t, 3, 0)
	a := c.mustWork()
	a.hung = true
	a.write("x")
	c.run(30 * time.Second)
	if !a.owns() {
		t.Fatal("a slow write has moved the lead")
	}
	c.run(30 * time.Second)
	if a.owns() || c.mustWork() == a {
		t.Fatal("it still leads")
	}
}
