package limit

import "sync"

// Shares divides a resource among clients. A client can hold at most as much as remains free, so a single client gets at most half and
// some is always left for the next.
type Shares struct {
	mu    sync.Mutex
	left  int
	taken map[string]int // by client
	given chan struct{}  // closed when something is given back; nil if nobody waits for that
}

// NewShares makes an amount.
func NewShares(amount int) *Shares { return &Shares{left: amount, taken: map[string]int{}} }

// Take acquires n units for a client. If that exceeds its share, Take returns a channel that is closed when any units are released.
func (s *Shares) Take(client string, n int) (given <-chan struct{}, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[client]+n > s.left {
		if s.given == nil {
			s.given = make(chan struct{})
		}
		return s.given, false
	}
	s.left -= n
	s.taken[client] += n
	return nil, true
}

// Give releases n units.
func (s *Shares) Give(client string, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left += n
	if s.taken[client] -= n; s.taken[client] == 0 {
		delete(s.taken, client)
	}
	if s.given != nil {
		close(s.given)
		s.given = nil
	}
}
