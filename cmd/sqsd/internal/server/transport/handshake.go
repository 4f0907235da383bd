package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// version is the protocol version of the handshake and of the frames that follow it.
const version = 1

// helloHead is the fixed-size part of an encoded [peers.Hello], in little-endian order. The encoding is the opening, a helloHead, the
// sender's address book and a checksum of all three. The opening has the same layout in every version.
type helloHead struct {
	Cluster      cluster.ID
	From, To     topology.NodeID
	Self         identity.Incarnation
	New          bool
	Peer         identity.Incarnation
	AddressBytes uint16
}

// opening is the preamble that each side sends first: a text that identifies what follows, and its version.
type opening string

const (
	peerOpening opening = "sqsd-peer\n" // a hello
	askOpening  opening = "sqsd-join\n" // a request, see Ask

	openingBytes = len(peerOpening) + 2
	// tlsHandshake begins the first record of a TLS client.
	tlsHandshake = "\x16\x03"
)

func (o opening) encode() []byte { return binary.LittleEndian.AppendUint16([]byte(o), version) }

func readOpening(r io.Reader) (opening, error) {
	var b [openingBytes]byte
	if _, err := io.ReadFull(r, b[:]); err != nil {
		return "", brokenOff(err)
	}

	o := opening(b[:len(peerOpening)])
	if strings.HasPrefix(string(o), tlsHandshake) {
		return "", errUnexpectedTLS
	}
	if o != peerOpening && o != askOpening {
		return "", fmt.Errorf("%w: the connection began with %q", errNotPeer, string(o))
	}
	if v := binary.LittleEndian.Uint16(b[len(o):]); v != version {
		return "", fmt.Errorf("%w: the peer uses version %d, this node uses version %d", errOtherVersion, v, version)
	}
	return o, nil
}

var (
	errNotPeer       = errors.New("not an sqsd peer")
	errUnexpectedTLS = errors.New("the peer uses TLS, but this node has no --peer-certs")
	errOtherVersion  = errors.New("incompatible peer protocol version")
)

// brokenOff explains a truncated handshake. Silence does not reveal what is at the other end.
func brokenOff(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("handshake timed out: the remote process is hung, overloaded or not sqsd: %w", err)
	}
	return fmt.Errorf("%w: handshake: %w", errNotPeer, unexpected(err))
}

// confirmation is sent by the dialer after it has verified the receiver's hello.
const confirmation = '!'

func encodeHello(h peers.Hello) []byte {
	addresses := codec.Append(nil, &h.Addresses)
	b, _ := binary.Append(peerOpening.encode(), binary.LittleEndian, // cannot fail for fixed-size data
		helloHead{h.Cluster, h.From, h.To, h.Self, h.New, h.Peer, uint16(len(addresses))})
	b = append(b, addresses...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readHello reads an opening that must be a hello.
func readHello(r io.Reader) (peers.Hello, error) {
	o, err := readOpening(r)
	if err == nil && o != peerOpening {
		err = fmt.Errorf("%w: the connection began with %q", errNotPeer, string(o))
	}
	if err != nil {
		return peers.Hello{}, err
	}
	return readHelloBody(r)
}

// readHelloBody reads what follows the opening of a hello.
func readHelloBody(r io.Reader) (h peers.Hello, err error) {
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
		return peers.Hello{}, brokenOff(err)
	}

	addresses := rest[:head.AddressBytes]
	sum := binary.LittleEndian.Uint32(rest[head.AddressBytes:])
	if crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, addresses) != sum {
		return peers.Hello{}, fmt.Errorf("%w: handshake checksum mismatch", errNotPeer)
	}

	h = peers.Hello{Cluster: head.Cluster, From: head.From, To: head.To}
	h.Self = head.Self
	h.New = head.New
	h.Peer = head.Peer
	if err := codec.Read(addresses, &h.Addresses); err != nil {
		return peers.Hello{}, fmt.Errorf("%w: addresses in the handshake: %w", errNotPeer, err)
	}

	for _, p := range h.Addresses {
		if err := cluster.CheckAddress(p.Address); err != nil {
			return peers.Hello{}, fmt.Errorf("%w: address %q of node %d %w", errNotPeer, p.Address, p.Node, err)
		}
	}
	return h, nil
}
