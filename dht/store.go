package dht

import (
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// recordStore has the provider records that this peer keeps for the cluster. It limits them in total and for each
// provider, and is safe for concurrent use.
type recordStore struct {
	max, quota int
	lifetime   time.Duration

	mu sync.Mutex
	// expiries has the time at which each record expires, by multihash and provider. No inner map is empty.
	expiries map[string]map[peer.ID]time.Time
	// count is the number of records, and byPeer that of each provider which has any.
	count  int
	byPeer map[peer.ID]int
}

func newRecordStore(limit int, lifetime time.Duration) *recordStore {
	return &recordStore{
		max: limit, quota: (limit + 7) / 8, lifetime: lifetime,
		expiries: map[string]map[peer.ID]time.Time{}, byPeer: map[peer.ID]int{},
	}
}

// put adds or renews a record. It reports false if a limit refuses a new one.
func (s *recordStore) put(key []byte, provider peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	records := s.expiries[string(key)]
	if _, renews := records[provider]; !renews {
		if s.count >= s.max || s.byPeer[provider] >= s.quota {
			return false
		}
		if records == nil {
			records = map[peer.ID]time.Time{}
			s.expiries[string(key)] = records
		}
		s.count++
		s.byPeer[provider]++
	}
	records[provider] = time.Now().Add(s.lifetime)
	return true
}

// get returns the providers of a key, in no particular order.
func (s *recordStore) get(key []byte) (providers []peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for provider, expiry := range s.expiries[string(key)] {
		if now.Before(expiry) {
			providers = append(providers, provider)
		}
	}
	return providers
}

// forget removes a record, if it is there.
func (s *recordStore) forget(key []byte, provider peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.expiries[string(key)][provider]; ok {
		s.remove(string(key), provider)
	}
}

// sweep removes the records that have expired.
func (s *recordStore) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for key, records := range s.expiries {
		for provider, expiry := range records {
			if !now.Before(expiry) {
				s.remove(key, provider)
			}
		}
	}
}

// remove takes out a record that is there; s.mu is held.
func (s *recordStore) remove(key string, provider peer.ID) {
	delete(s.expiries[key], provider)
	if len(s.expiries[key]) == 0 {
		delete(s.expiries, key)
	}
	s.count--
	s.byPeer[provider]--
	if s.byPeer[provider] == 0 {
		delete(s.byPeer, provider)
	}
}

// len is the number of records.
func (s *recordStore) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.count
}
