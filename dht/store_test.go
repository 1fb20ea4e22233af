package dht

import (
	"bufio"
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestRecordsAreBoundedInTotalAndForEachProvider(t *testing.T) {
	s := newRecordStore(16, time.Hour)
	for i := range 9 {
		provider := peer.ID(fmt.Sprint(i))
		for k := range 3 {
			if kept, want := s.put(key(k).Hash(), provider), i < 8 && k < 2; kept != want {
				t.Errorf("record %d of provider %d is kept: %t", k, i, kept)
			}
		}
	}
	if !s.put(key(0).Hash(), "0") || s.len() != 16 {
		t.Errorf("a full store does not renew a record, or has %d", s.len())
	}
	s.forget(key(0).Hash(), "0")
	s.forget(key(0).Hash(), "0")
	if !s.put(key(2).Hash(), "0") || s.len() != 16 {
		t.Errorf("a withdrawal has made no room, or there are %d records", s.len())
	}
}

func TestRecordsExpireUnlessRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, k := newRecordStore(16, time.Hour), key(0).Hash()
		s.put(k, "a")
		s.put(k, "b")
		time.Sleep(time.Minute)
		s.put(k, "b")
		time.Sleep(59 * time.Minute)
		if got := s.get(k); len(got) != 1 || got[0] != "b" {
			t.Errorf("the providers are %q", got)
		}
		time.Sleep(time.Minute)
		s.sweep()
		if s.len()+len(s.expiries)+len(s.byPeer) > 0 {
			t.Errorf("after a sweep it has %v and %v", s.expiries, s.byPeer)
		}
	})
}

func listOf(data []byte) ([][]byte, error) { return readList(bufio.NewReader(bytes.NewReader(data))) }

func FuzzReadList(f *testing.F) {
	f.Add(appendList(nil, [][]byte{key(1).Hash()}))
	f.Add([]byte{81})
	f.Add([]byte{0})
	f.Add([]byte{0xff, 0xff})
	f.Fuzz(func(t *testing.T, data []byte) {
		items, _ := listOf(data)
		for _, item := range items {
			if len(item) == 0 || len(item) > maxItem {
				t.Fatalf("an item of %d bytes", len(item))
			}
		}
		if n := len(appendList(nil, items)); n > len(data) {
			t.Fatalf("%d bytes of items in %d", n, len(data))
		}
	})
}

func TestAListIsBoundedAndWhole(t *testing.T) {
	if items, err := listOf(bytes.Repeat([]byte{1, 7}, maxItems)); err != nil || len(items) != maxItems {
		t.Errorf("%d read, %v", len(items), err)
	}
	for _, bad := range [][]byte{bytes.Repeat([]byte{1, 7}, maxItems+1), {5, 1}, {5}, {0x80}} {
		if _, err := listOf(bad); err == nil {
			t.Errorf("a bad list of %d bytes is read", len(bad))
		}
	}
}
