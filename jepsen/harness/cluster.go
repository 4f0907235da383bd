package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// Cluster is the layout of a cluster on loopback. Nodes are numbered from 1, and node n has index n-1 in each slice.
type Cluster struct {
	Dirs    []string // data directories
	Clients []string // addresses of the SQS API
	Peers   []string // addresses at which nodes listen for each other
	// Proxies, if set, are the addresses that bootstrap members advertise. The caller forwards them to Peers.
	Proxies []string
	Zones   []string // if set, the zones of bootstrap members
}

// NewCluster lays out a cluster with its data below dir. It creates and starts nothing.
func NewCluster(dir string, nodes int) (*Cluster, error) {
	free, err := FreeAddresses(2 * nodes)
	if err != nil {
		return nil, err
	}

	c := &Cluster{Clients: free[:nodes:nodes], Peers: free[nodes:]}
	for i := range nodes {
		c.Dirs = append(c.Dirs, filepath.Join(dir, fmt.Sprint("node", i+1)))
	}
	return c, nil
}

// Advertised returns the addresses at which the nodes reach each other.
func (c *Cluster) Advertised() []string {
	if c.Proxies != nil {
		return c.Proxies
	}
	return c.Peers
}

// Args returns the arguments of node n as a single-node server, followed by more.
func (c *Cluster) Args(n int, more ...string) []string {
	return slices.Concat([]string{"--data-dir", c.Dirs[n-1], "--listen", c.Clients[n-1]}, more)
}

// BootstrapArgs returns the arguments of node n as a member of a new cluster of the first size nodes.
func (c *Cluster) BootstrapArgs(n, size int, more ...string) []string {
	var peers []string
	for i, address := range c.Advertised()[:size] {
		peers = append(peers, fmt.Sprintf("%d=%s", i+1, address))
	}

	args := c.Args(n, "--id", fmt.Sprint(n), "--peers", strings.Join(peers, ","))
	if c.Proxies != nil {
		args = append(args, "--peer-listen", c.Peers[n-1])
	}
	if c.Zones != nil {
		args = append(args, "--zone", c.Zones[n-1])
	}
	return append(args, withPeerSecurity(more)...)
}

// JoinArgs returns the arguments with which node n joins the cluster of node via.
func (c *Cluster) JoinArgs(n, via int, more ...string) []string {
	return append(c.Args(n, "--join", c.Peers[via-1], "--peer-address", c.Peers[n-1]), withPeerSecurity(more)...)
}

// withPeerSecurity adds --insecure-peers to arguments without certificates, so that the node also starts with authentication on.
func withPeerSecurity(args []string) []string {
	if slices.Contains(args, "--peer-certs") {
		return args
	}
	return append([]string{"--insecure-peers"}, args...)
}

// These ports are below the ephemeral range, so an outgoing connection cannot take the port of a node that is down.
const firstPort, lastPort = 10_000, 32_000

// reservations keeps the sockets of FreeAddresses from the garbage collector, which would close them.
var reservations sync.Map

// FreeAddresses returns loopback addresses without a listener. An address stays reserved until this process exits, because its node may
// not be listening yet, or may restart. The reservation is the UDP port of the same number, so it also holds against other test processes.
func FreeAddresses(n int) (found []string, err error) {
	for range 100 * n {
		address := fmt.Sprint("127.0.0.1:", firstPort+rand.IntN(lastPort-firstPort))
		var reservation net.PacketConn
		if reservation, err = net.ListenPacket("udp", address); err != nil {
			continue
		}
		reservations.Store(address, reservation)

		var listener net.Listener
		if listener, err = net.Listen("tcp", address); err != nil {
			continue
		}
		listener.Close()

		found = append(found, address)
		if len(found) == n {
			return found, nil
		}
	}
	return nil, fmt.Errorf("found only %d of %d free ports: %v", len(found), n, err)
}
