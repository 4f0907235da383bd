package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/codec"
	"sqsd/node/identity"
)

// version is that of the handshake and of the frames that follow it.
const version = 1

// The handshake begins with the dialer's hello and the receiver's. Each side verifies the other's hello, the receiver before it responds.
// The dialer then confirms, the receiver records the peer and sends its first heartbeat, and frames follow.

// hello is what both sides open with: magic, version, a helloHead, the addresses that the sender knows, and the checksum of all that.
// Magic and version stay where they are in every version.
type hello struct {
	cluster  cluster.ID
	from, to node.NodeID
	greeting identity.Hello
}

// helloHead is on the wire field by field, each in its own size, little endian.
type helloHead struct {
	Cluster      cluster.ID
	From, To     node.NodeID
	Self         identity.Incarnation
	New          bool
	Peer         identity.Incarnation
	AddressBytes uint16
}

// opening is what a connection begins with, and the answer to it: a text that says what follows, and the version of that.
type opening string

const (
	peerOpening opening = "sqsd-peer\n" // a hello
	askOpening  opening = "sqsd-join\n" // a question, see Ask

	openingBytes = len(peerOpening) + 2
)

func (o opening) encode() []byte { return binary.LittleEndian.AppendUint16([]byte(o), version) }

func readOpening(r io.Reader) (opening, error) {
	var b [openingBytes]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return "", brokenOff(err)
	}
	o := opening(b[:len(peerOpening)])
	if o != peerOpening && o != askOpening {
		return "", fmt.Errorf("%w: the connection began with %q", errNotPeer, string(o))
	}
	if v := binary.LittleEndian.Uint16(b[len(o):]); v != version {
		return "", fmt.Errorf("%w: the peer uses version %d, this node uses version %d", errOtherVersion, v, version)
	}
	return o, nil
}

var (
	errNotPeer      = errors.New("not an sqsd peer")
	errOtherVersion = errors.New("incompatible peer protocol version")
	errOtherCluster = errors.New("peer belongs to another cluster")
	errOtherNode    = errors.New("another node is at this address")
)

// brokenOff explains a handshake that could not be read to its end. Silence does not show who is at the other side.
func brokenOff(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("handshake timed out: the remote process is hung, overloaded or not sqsd: %w", err)
	}
	return fmt.Errorf("%w: handshake: %w", errNotPeer, unexpected(err))
}

// confirmation is sent by the dialer after it has verified the receiver's hello.
const confirmation = '!'

func (h hello) encode() []byte {
	addresses, g := codec.Append(nil, &h.greeting.Addresses), h.greeting
	b, _ := binary.Append(peerOpening.encode(), binary.LittleEndian, // which can write all that has a fixed size
		helloHead{h.cluster, h.from, h.to, g.Self, g.New, g.Peer, uint16(len(addresses))})
	b = append(b, addresses...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readHello reads an opening that must be a hello.
func readHello(r io.Reader) (hello, error) {
	o, err := readOpening(r)
	if err == nil && o != peerOpening {
		err = fmt.Errorf("%w: the connection began with %q", errNotPeer, string(o))
	}
	if err != nil {
		return hello{}, err
	}
	return readGreeting(r)
}

// readGreeting reads what follows the opening of a hello.
func readGreeting(r io.Reader) (h hello, err error) {
	var head helloHead
	b := append(peerOpening.encode(), make([]byte, binary.Size(head))...)
	if _, err = io.ReadFull(r, b[openingBytes:]); err == nil {
		_, err = binary.Decode(b[openingBytes:], binary.LittleEndian, &head)
	}
	rest := make([]byte, int(head.AddressBytes)+4)
	if err == nil {
		_, err = io.ReadFull(r, rest)
	}
	if err != nil {
		return hello{}, brokenOff(err)
	}
	addresses, sum := rest[:head.AddressBytes], binary.LittleEndian.Uint32(rest[head.AddressBytes:])
	if crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, addresses) != sum {
		return hello{}, fmt.Errorf("%w: handshake checksum mismatch", errNotPeer)
	}
	h = hello{head.Cluster, head.From, head.To, identity.Hello{Self: head.Self, New: head.New, Peer: head.Peer}}
	if err := codec.Read(addresses, &h.greeting.Addresses); err != nil {
		return hello{}, fmt.Errorf("%w: addresses in the handshake: %w", errNotPeer, err)
	}
	for _, p := range h.greeting.Addresses {
		if err := cluster.CheckAddress(p.Address); err != nil {
			return hello{}, fmt.Errorf("%w: address %q of node %d %w", errNotPeer, p.Address, p.Node, err)
		}
	}
	return h, nil
}

// check says why the other side, which sent h, is not who this side expects. That it is of another cluster comes last.
func (h hello) check(cluster cluster.ID, from, to node.NodeID) error {
	switch {
	case h.from != from:
		return fmt.Errorf("%w: found node %d, expected node %d", errOtherNode, h.from, from)
	case h.to != to:
		return fmt.Errorf("%w: the peer expects node %d, but this is node %d", errOtherNode, h.to, to)
	case h.cluster != cluster:
		return errOtherCluster
	}
	return nil
}
