package objects

import (
	"context"
	"errors"
	"testing"
	"time"
)

// A job that fills a store without a disk leaves room for others, and waits alone.
func TestOneJobCannotTakeAllRoom(t *testing.T) {
	s := runStore(t, Config{Limit: 64 * mib, PutWait: 20 * time.Second})
	for n := range 3 {
		openJob(t, s, n)
	}
	ctx, cancel := context.WithCancel(t.Context())
	waiting := make(chan error, 1)
	go func() {
		var err error
		for i := uint32(0); err == nil; i++ {
			err = s.putBytes(ctx, object(0, i), make([]byte, mib))
		}
		waiting <- err
	}()
	eventually(t, "the first job waits", func() bool { return s.Usage().Waiting == 1 })
	had := s.Usage().Used - s.Usage().Retained
	if had < 50*mib {
		t.Errorf("alone, a job may have only %d of %d bytes", had, 64*mib)
	}
	for n := 1; n < 3; n++ {
		put(t, s, object(n, 1), make([]byte, mib)) // waits 20 s at most
	}
	if u := s.Usage(); u.Waiting != 1 || u.Used-u.Retained != had+2*mib {
		t.Errorf("the first job went on without room of its own: %+v", u)
	}
	checkBooks(t, s)
	cancel()
	if err := <-waiting; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	s.CloseJob(jobID(0))
	openJob(t, s, 3)
	put(t, s, object(3, 0), make([]byte, 60*mib)) // larger than any share, but all that its job has
	checkBooks(t, s)
}

// Who waits for room that others have pinned keeps no other job from what is there.
func TestJobsDoNotWaitForEachOther(t *testing.T) {
	s := runStore(t, Config{Limit: 8 * mib, SpillDir: t.TempDir(), PutWait: 20 * time.Second})
	openJob(t, s, 0)
	openJob(t, s, 1)
	put(t, s, object(0, 0), make([]byte, 6*mib))
	pinOne(t, s, object(0, 0))
	waiting := make(chan error, 1)
	go func() { waiting <- s.putBytes(t.Context(), object(0, 1), make([]byte, 4*mib)) }()
	eventually(t, "a large object waits", func() bool { return s.Usage().Waiting == 1 })
	put(t, s, object(1, 0), make([]byte, mib))
	put(t, s, object(1, 1), make([]byte, 2*mib))
	pinOne(t, s, object(1, 0))
	s.Unpin(object(1, 0))
	checkBooks(t, s)
	s.Unpin(object(0, 0))
	if err := <-waiting; err != nil {
		t.Error(err)
	}
	checkBooks(t, s)
}

// The eighth that others get is not taken from the job that has the rest. Both would wait for each other.
func TestTheLargeJobKeepsItsRoom(t *testing.T) {
	s := runStore(t, Config{Limit: 16 * mib, SpillDir: t.TempDir(), PutWait: 20 * time.Second})
	for job, size := range []int{15 * mib, 2 * mib} {
		openJob(t, s, job)
		put(t, s, object(job, 0), make([]byte, size))
		pinOne(t, s, object(job, 0))
	}
	if err := s.putBytes(t.Context(), object(0, 1), make([]byte, mib)); err != nil {
		t.Error(err)
	}
}

// Pinned objects cannot be spilled. A job that pins the whole store still leaves an eighth to others.
func TestOneJobCannotPinOthersOut(t *testing.T) {
	s := runStore(t, Config{Limit: 16 * mib, SpillDir: t.TempDir(), PutWait: 20 * time.Second})
	openJob(t, s, 0)
	openJob(t, s, 1)
	for i := range uint32(4) {
		put(t, s, object(0, i), make([]byte, 4*mib))
		pinOne(t, s, object(0, i))
	}
	waiting := make(chan error, 2)
	go func() { waiting <- s.putBytes(t.Context(), object(0, 4), make([]byte, mib)) }()
	eventually(t, "the job that has all waits", func() bool { return s.Usage().Waiting == 1 })

	for i := range uint32(5) {
		put(t, s, object(1, i), make([]byte, mib))
	}
	pinOne(t, s, object(1, 0))
	pinOne(t, s, object(1, 1))
	go func() { waiting <- s.putBytes(t.Context(), object(1, 5), make([]byte, mib)) }()
	eventually(t, "the other job waits beyond an eighth", func() bool { return s.Usage().Waiting == 2 })
	if u := s.Usage(); u.Used != 18*mib {
		t.Errorf("want the limit and an eighth in use: %+v", u)
	}

	s.Unpin(object(0, 0), object(0, 1))
	if err := errors.Join(<-waiting, <-waiting); err != nil {
		t.Fatal(err)
	}
	put(t, s, object(0, 5), make([]byte, 5*mib))
	eventually(t, "the store is within its limit again", func() bool { return s.Usage().Used <= 16*mib })
	checkBooks(t, s)
}
