package transport

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/dial"
	"sqsd/node/peers"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
)

// DNS may be slow or down, and caches serve a restarted pod's old address, or none, for up to 30 s. So while a peer's name does not lead
// to it, its sender also tries where the peer's own connection came from, where it was last reached, and where another peer reaches it.
//
// These are guesses: NAT or a proxy may hide the peer, and its old address may have passed to another cluster. An anonymous probe, from
// which no node draws conclusions, must therefore find the peer at a guess before a handshake goes there. A guess grants nothing, because
// that handshake verifies the peer as always. The name has a head start, so that a proxy to which it leads stays in the path.

const (
	// whereQuestion, followed by a node ID, asks for the route to that node.
	whereQuestion = "WHERE "
	whereTimeout  = time.Second
	// maxLocatePause is long because a peer that returns makes itself known.
	maxLocatePause = 30 * time.Second
)

// Routes holds the IP address and port at which each peer with a host name was last reached.
type Routes map[topology.NodeID]netip.AddrPort

// trail is what a sender knows about its peer's IP address.
type trail struct {
	changed chan struct{} // holds a token after the peer has connected to this node, or the connection to it has ended

	mu        sync.Mutex
	source    netip.Addr         // of the peer's latest connection to this node
	route     netip.AddrPort     // where the peer was last found
	current   bool               // no attempt at route has failed since
	interrupt context.CancelFunc // ends the dial or the pause of the latest attempt
}

// begin starts an attempt to connect, and returns what to dial: the current route, or else address.
func (r *trail) begin(ctx context.Context, address string) (attempt context.Context, target string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.interrupt != nil {
		r.interrupt()
	}
	attempt, r.interrupt = context.WithCancel(ctx)

	if r.current {
		return attempt, r.route.String()
	}
	return attempt, address
}

// failed notes the failure of an attempt. It returns false if a new route has superseded the attempt.
func (r *trail) failed(attempt context.Context) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if attempt.Err() != nil {
		return false
	}
	r.current = false
	return true
}

// found makes an address the current route.
func (r *trail) found(at netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.route, r.current = at, true
}

// redirect makes an address the current route, and wakes the sender to dial it immediately.
func (r *trail) redirect(at netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.interrupt != nil && !(r.current && r.route == at) {
		r.interrupt()
	}
	r.route, r.current = at, true
}

func (r *trail) clues() (source netip.Addr, route netip.AddrPort) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.source, r.route
}

// hasName reports whether the peer is known by a host name. An IP address is dialed as it is.
func (s *sender) hasName() bool { return dial.IsName(s.addresses[0]) }

// sighted notes that the peer has completed a handshake on a connection to this node.
func (s *sender) sighted(conn net.Conn) {
	s.trail.mu.Lock()
	s.trail.source = remote(conn).Addr()
	s.trail.mu.Unlock()
	if !s.connected.Load() {
		notify(s.retry)
		notify(s.trail.changed)
	}
}

// locate tries the guesses whenever the sender is not connected, until ctx ends.
func (s *sender) locate(ctx context.Context) {
	for pause := dial.HeadStart; task.Pause(ctx, goroutine.Runtime{}, dial.HeadStart); {
		var again <-chan time.Time
		if !s.connected.Load() {
			s.tryGuesses(ctx)
			again = time.After(pause)
			pause = task.Backoff(pause, maxLocatePause)
		}

		select {
		case <-s.trail.changed:
			pause = dial.HeadStart
		case <-again:
		case <-ctx.Done():
		}
	}
}

// tryGuesses does not wait for its probes, so that a silent address cannot delay a later guess.
func (s *sender) tryGuesses(ctx context.Context) {
	t := s.transport
	guesses := t.askWhere(ctx, s.to)
	source, route := s.trail.clues()
	_, port, _ := net.SplitHostPort(s.addresses[0])
	atSource, _ := netip.ParseAddrPort(net.JoinHostPort(source.String(), port))
	guesses = append(guesses, route, atSource)
	slices.SortFunc(guesses, netip.AddrPort.Compare)

	for _, at := range slices.Compact(guesses) {
		if at.IsValid() {
			t.running.Go(func() { s.try(ctx, at) })
		}
	}
}

func (s *sender) try(ctx context.Context, at netip.AddrPort) {
	cfg := &s.transport.cfg
	h, err := Probe(ctx, cfg.Dialer, cfg.Certificate, at.String(), peers.Anonymous())
	if err == nil && h.From == s.to && h.Cluster == cfg.Table.Cluster() && !s.connected.Load() {
		s.trail.redirect(at)
	}
}

// askWhere asks the connected peers for their routes to a node.
func (t *Transport) askWhere(ctx context.Context, id topology.NodeID) (routes []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(ctx, whereTimeout)
	defer cancel()

	connected := slices.DeleteFunc(t.cfg.Table.Known().IDs(), func(peer topology.NodeID) bool { return !t.Reaches(peer) })
	answers, _ := t.AskAll(ctx, connected, whereQuestion+strconv.Itoa(int(id))) // a hung peer must not prevent the guesses

	for _, answer := range answers {
		var at netip.AddrPort
		if at.UnmarshalText(answer) == nil {
			routes = append(routes, at)
		}
	}
	return routes
}

// answerWhere returns the route to a connected peer, or nothing.
func (t *Transport) answerWhere(peer string) []byte {
	id, err := strconv.ParseUint(peer, 10, 16)
	if err != nil || !t.Reaches(topology.NodeID(id)) {
		return nil
	}
	answer, _ := t.Routes()[topology.NodeID(id)].MarshalText() // cannot fail
	return answer
}

// Route returns what to dial for the node at an address: the IP address of a connected peer with that name, or else the address itself.
// Requests thus reach the same node as frames, whatever DNS says.
func (t *Transport) Route(address string) string {
	for _, s := range t.allSenders() {
		if _, route := s.trail.clues(); s.addresses[0] == address && s.connected.Load() && route.IsValid() {
			return route.String()
		}
	}
	return address
}

// routeTo returns what to dial for a request to a node. A peer may be connected at a hint, because the address that it announces is wrong.
func (t *Transport) routeTo(id topology.NodeID) string {
	if s := t.sender(id); s != nil && s.connected.Load() {
		return *s.reachedAt.Load()
	}
	return t.cfg.Table.Known()[id]
}

// Routes returns the latest routes, for [Config.Routes] at the next start.
func (t *Transport) Routes() Routes {
	all := Routes{}
	for _, s := range t.allSenders() {
		if _, route := s.trail.clues(); route.IsValid() {
			all[s.to] = route
		}
	}
	return all
}

func (t *Transport) allSenders() []*sender {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Values(t.senders))
}

func remote(conn net.Conn) netip.AddrPort {
	at, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
	return at
}

// notify leaves a token in a channel with a capacity of one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
