package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/dial"
	"sqsd/node/identity"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// pods is a network in which node N has the name nN.test and the address 192.0.2.N, and DNS is out of date. It runs over loopback.
type pods struct {
	t     *testing.T
	names map[string]string // what DNS says; a lookup of any other name never ends
	// hidden makes all connections seem to come from one address, as behind NAT.
	hidden string

	mu        sync.Mutex
	listeners map[string]string // by the pod's address; all others are silent
	sources   map[string]string // the pod's address, by the local address of its connection
}

const oldIP = "192.0.2.99"

func ipOf(id topology.NodeID) string   { return fmt.Sprintf("192.0.2.%d", id) }
func nameOf(id topology.NodeID) string { return fmt.Sprintf("n%d.test:7001", id) }

func newPods(t *testing.T, names map[string]string) *pods {
	t.Parallel()
	return &pods{t: t, names: names, listeners: map[string]string{}, sources: map[string]string{}}
}

// start starts a node of a cluster of three. It responds to each request with its ID.
func (p *pods) start(id topology.NodeID, options ...func(*Config)) endpoint {
	return p.startAt(ipOf(id), cluster.ID{1}, id, cluster.Peers{1: nameOf(1), 2: nameOf(2), 3: nameOf(3)}, options...)
}

func (p *pods) startAt(ip string, c cluster.ID, id topology.NodeID, hints cluster.Peers, options ...func(*Config)) endpoint {
	l := podListener{listenLocal(p.t), p}
	p.mu.Lock()
	p.listeners[ip+":7001"] = l.Addr().String()
	p.mu.Unlock()
	as := identity.Config{Node: id, Address: nameOf(id)}
	return startOn(p.t, newDisk(p.t), c, as, l, hints, append(options, func(c *Config) {
		c.Dialer = &dial.Dialer{Timeout: 2 * patience, Lookup: p.lookUp, Connect: p.connectFrom(ip)}
		c.Respond = func(context.Context, []byte) []byte { return fmt.Append(nil, id) }
		c.HTTP = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, id) })
	})...)
}

func (p *pods) lookUp(_ context.Context, _, host string) ([]netip.Addr, error) {
	switch ip, known := p.names[host]; {
	case !known:
		<-p.t.Context().Done()
		return nil, errors.New("no name server")
	case ip == "":
		return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	default:
		return []netip.Addr{netip.MustParseAddr(ip)}, nil
	}
}

func (p *pods) connectFrom(ip string) func(context.Context, string, string) (net.Conn, error) {
	if p.hidden != "" {
		ip = p.hidden
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		p.mu.Lock()
		listener := p.listeners[address]
		if listener == "" {
			p.mu.Unlock()
			<-ctx.Done()
			return nil, ctx.Err()
		}
		defer p.mu.Unlock()
		conn, err := net.Dial(network, listener)
		if err != nil {
			return nil, err
		}
		p.sources[conn.LocalAddr().String()+listener] = ip + ":50000"
		return podConn{conn, address}, nil
	}
}

type podListener struct {
	net.Listener
	p *pods
}

func (l podListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	return podConn{conn, l.p.sources[conn.RemoteAddr().String()+l.Addr().String()]}, nil
}

type podConn struct {
	net.Conn
	remote string
}

func (c podConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.remote))
}

func eventually(condition func() bool) bool {
	for deadline, tick := time.Now().Add(patience), time.Tick(5*time.Millisecond); time.Now().Before(deadline); <-tick {
		if condition() {
			return true
		}
	}
	return false
}

// expectAt waits until a node is connected to a peer, and checks where.
func (e endpoint) expectAt(t *testing.T, id topology.NodeID, ip string) {
	t.Helper()
	if !eventually(func() bool { return e.Reaches(id) }) {
		t.Fatalf("node %d is never reached: %v", id, e.Failure(id))
	}
	if got := e.Route(nameOf(id)); got != ip+":7001" {
		t.Fatalf("node %d is reached at %s, want %s", id, got, ip)
	}
}

func TestPeerIsFoundAtItsSourceAddress(t *testing.T) {
	for name, names := range map[string]map[string]string{
		"old address":     {"n1.test": ipOf(1), "n2.test": oldIP},
		"another node's":  {"n1.test": ipOf(1), "n2.test": ipOf(1)},
		"negative answer": {"n1.test": ipOf(1), "n2.test": ""},
		"no answer":       {"n1.test": ipOf(1)},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPods(t, names)
			a, b := p.start(1), p.start(2)
			a.expectAt(t, 2, ipOf(2))
			a.Send(2, []Frame{{Body: []byte("found")}})
			b.expect(t, received{1, 0, "found"})
		})
	}
}

func TestRequestsReachTheSameNodeAsFrames(t *testing.T) {
	p := newPods(t, map[string]string{"n1.test": ipOf(1), "n2.test": ipOf(1)})
	a := p.start(1)
	p.start(2)
	a.expectAt(t, 2, ipOf(2))
	if answer, err := a.Ask(t.Context(), 2, []byte("who")); string(answer) != "2" {
		t.Errorf("node %q responds to a question: %v", answer, err)
	}
	body, err := a.Request(t.Context(), 2, "/", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer body.Close()
	if answer, err := io.ReadAll(body); string(answer) != "2" {
		t.Errorf("node %q responds over HTTP: %v", answer, err)
	}
}

func TestPeersWithNewAddressesDiscoverEachOtherViaThirdNode(t *testing.T) {
	p := newPods(t, map[string]string{"n1.test": ipOf(1), "n2.test": oldIP, "n3.test": oldIP})
	p.start(1)
	b, c := p.start(2), p.start(3)
	b.expectAt(t, 3, ipOf(3))
	c.expectAt(t, 2, ipOf(2))
}

func TestSavedRoutesReachPeersWithoutDNS(t *testing.T) {
	p := newPods(t, nil)
	a := p.start(1)
	b := p.start(2, func(c *Config) { c.Routes = Routes{1: netip.MustParseAddrPort(ipOf(1) + ":7001")} })
	b.expectAt(t, 1, ipOf(1))
	a.expectAt(t, 2, ipOf(2))
}

func TestGuessedAddressOfForeignClusterIsIgnored(t *testing.T) {
	p := newPods(t, map[string]string{"n1.test": ipOf(1), "n2.test": ""})
	other := p.startAt(oldIP, cluster.ID{9}, 2, nil)
	p.hidden = oldIP
	a := p.start(1)
	p.start(2)
	if !eventually(func() bool { return p.connectionsTo(oldIP) >= 2 }) {
		t.Fatal("node 1 does not keep trying the source of node 2's connection")
	}
	if met := append(a.cfg.Table.OtherClusters(), other.cfg.Table.OtherClusters()...); len(met) > 0 || a.Reaches(2) {
		t.Errorf("the clusters have met: %v", met)
	}
}

func (p *pods) connectionsTo(ip string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for ends := range p.sources {
		if strings.HasSuffix(ends, p.listeners[ip+":7001"]) {
			n++
		}
	}
	return n
}
