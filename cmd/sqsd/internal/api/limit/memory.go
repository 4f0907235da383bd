package limit

import (
	"cmp"
	"sync"
	"time"

	"sqsd/wire"
)

const (
	// small is what each connection may send before it counts: small requests are read whatever others do.
	small = 8 << 10
	// memoryTimeout is how long a request waits for memory before it is rejected.
	memoryTimeout = time.Second
)

// sent is what a client has sent that is not known yet.
type sent struct {
	mu      sync.Mutex
	bytes   int
	memory  *Shares // nil for any amount
	taken   int     // of the memory
	refused error   // why no more is read
}

// reject ends the reading.
func (s *sent) reject(why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refused = why
}

// add takes memory for n bytes, from the client's share. If there is none, more can be had when the channel is closed.
func (s *sent) add(n int, client string) (given <-chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused != nil {
		return nil, s.refused
	}
	if more := s.bytes + n - small - s.taken; more > 0 {
		if given, ok := s.memory.Take(client, more); !ok {
			return given, nil
		}
		s.taken += more
	}
	s.bytes += n
	return nil, nil
}

// Read reads what the client sends, as long as there is memory for that.
func (c *Conn) Read(b []byte) (int, error) {
	if c.listener.unauthenticated == nil {
		return c.Conn.Read(b)
	}
	if _, err := c.sent.add(0, c.client); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	if err != nil {
		return n, err
	}
	var late <-chan time.Time
	for {
		given, err := c.sent.add(n, c.client)
		if given == nil {
			return n, err
		}
		if late == nil {
			late = time.After(memoryTimeout)
		}
		select {
		case <-given:
		case <-late:
			c.listener.OutOfMemory.Add("client", c.client)
			c.sent.reject(wire.Errorf(wire.ServiceUnavailable, "Too many large requests are in progress. Retry later."))
		}
	}
}

// ReleaseMemory returns the memory of the connection's current request to its pool.
func (c *Conn) ReleaseMemory() {
	if c == nil {
		return
	}
	c.sent.forget(c.client, nil)
}

// forget gives the memory back. What comes next takes it from another one, if that is not nil.
func (s *sent) forget(client string, next *Shares) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken > 0 {
		s.memory.Give(client, s.taken)
	}
	s.bytes, s.taken, s.memory = 0, 0, cmp.Or(next, s.memory)
}
