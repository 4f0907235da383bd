package limit

import "sync"

// Shares divides a resource among clients. A client can hold at most as much as remains free, so a single client gets at most half and
// some is always left for the next.
type Shares struct {
	mu    sync.Mutex
	left  int
	taken map[string]int // by client
}

// NewShares returns the shares of a resource of the given size.
func NewShares(amount int) *Shares { return &Shares{left: amount, taken: map[string]int{}} }

// Take acquires one unit for a client, unless that exceeds its share.
func (s *Shares) Take(client string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[client] >= s.left {
		return false
	}

	s.left--
	s.taken[client]++
	return true
}

// Give releases one unit.
func (s *Shares) Give(client string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left++
	s.taken[client]--
	if s.taken[client] == 0 {
		delete(s.taken, client)
	}
}
