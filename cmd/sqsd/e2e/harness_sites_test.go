//go:build unix && interop

package e2e

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sqsd/cmd/internal/relay"
	"sqsd/jepsen"
)

// The round trips between two near sites, and to a far one.
const nearTrip, farTrip = 2 * time.Millisecond, 80 * time.Millisecond

// sites is a cluster with one node in each of the zones a, b, c and so on. Clients reach every node without a delay.
type sites struct {
	*membership
	uplinks []*uplink
}

// uplink is the connection of one site to the others.
type uplink struct {
	trip    time.Duration
	cut     sync.RWMutex // locked while the site is cut off
	in, out atomic.Int64 // bytes, without TCP's headers
}

// newSites lays out a node for each round trip. The round trip between two nodes is the longer of theirs.
func newSites(t *testing.T, trips ...time.Duration) *sites {
	t.Helper()
	s := &sites{membership: newMembership(t, len(trips))}
	for i, trip := range trips {
		s.uplinks = append(s.uplinks, &uplink{trip: trip})
		s.Zones = append(s.Zones, string(rune('a'+i)))
	}

	for i, to := range s.uplinks {
		link, err := jepsen.NewLink(s.Peers[i])
		must(t, err)
		t.Cleanup(link.Close)
		s.Proxies = append(s.Proxies, link.Addr())

		for j, from := range s.uplinks {
			link.Route(j+1, sitePath{from, to, []*uplink{from, to}}.serve(t, s.Peers[i]))
		}
		// A connection for a single request names no sender, so every cut must stop it.
		link.Route(0, sitePath{&uplink{}, to, s.uplinks}.serve(t, s.Peers[i]))
	}
	return s
}

// cutOff holds all bytes to and from a site until heal is called. As in a real partition, no connection is closed or refused, and one that
// its nodes keep open continues afterwards.
func (u *uplink) cutOff(t *testing.T) (heal func()) {
	u.cut.Lock()
	heal = sync.OnceFunc(u.cut.Unlock)
	t.Cleanup(heal)
	return heal
}

// sitePath carries the connections that one site opens to another.
type sitePath struct {
	from, to *uplink
	needs    []*uplink
}

// serve starts a relay to the target, and returns its address.
func (p sitePath) serve(t *testing.T, target string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })

	go relay.Serve(pathListener{l, p}, target, max(p.from.trip, p.to.trip)/2)
	return l.Addr().String()
}

// waitOpen waits while a site that the path needs is cut off.
func (p sitePath) waitOpen() {
	for _, u := range p.needs {
		u.cut.RLock()
		//lint:ignore SA2001 the lock is a gate
		u.cut.RUnlock()
	}
}

type pathListener struct {
	net.Listener
	sitePath
}

func (l pathListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	l.waitOpen()
	return pathConn{conn, l.sitePath}, err
}

// pathConn is the relay's end of a connection from the opening site.
type pathConn struct {
	net.Conn
	sitePath
}

func (c pathConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.waitOpen()
	c.from.out.Add(int64(n))
	c.to.in.Add(int64(n))
	return n, err
}

func (c pathConn) Write(b []byte) (int, error) {
	c.waitOpen()
	c.to.out.Add(int64(len(b)))
	c.from.in.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func (c pathConn) Close() error {
	c.waitOpen()
	return c.Conn.Close()
}
