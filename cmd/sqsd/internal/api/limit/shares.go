package limit

import "sync"

// Shares is an amount of something that clients share. Each can have as much as is left for all others: one alone has half of it at most,
// and something is left for whoever comes next.
type Shares struct {
	mu    sync.Mutex
	left  int
	taken map[string]int // by client
	given chan struct{}  // closed when something is given back; nil if nobody waits for that
}

// NewShares makes an amount.
func NewShares(amount int) *Shares { return &Shares{left: amount, taken: map[string]int{}} }

// Take takes something for a client, if that is not too much. Else more can be had when the channel is closed.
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

// Give gives something back.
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
