package transport

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"testing"

	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

func TestWireFormatIsFixed(t *testing.T) {
	for name, got := range map[string][]byte{
		"hello.hex": encodeHello(peers.Hello{Cluster: cluster.ID{1, 2, 3}, From: 1, To: 2, Hello: identity.Hello{
			Self: identity.Incarnation{Data: identity.DataID{4, 5}, Number: 7, Boot: 8}, New: true,
			Peer:      identity.Incarnation{Data: identity.DataID{6}, Number: 9, Boot: 10},
			Addresses: identity.AddressBook{{Node: 1, Address: "a.example.org:9325", Incarnation: 7}, {Node: 300, Address: "b:1", Incarnation: 9}},
		}}),
		"ask.hex":   askOpening.encode(),
		"frame.hex": appendFrame(nil, Frame{Shard: 7, Body: []byte("a frame's body")}),
		"empty.hex": appendFrame(nil, Frame{}),
	} {
		file := filepath.Join("testdata", name)
		if *rewrite {
			if err := os.WriteFile(file, []byte(hex.Dump(got)), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if hex.Dump(got) != string(want) {
			t.Errorf("%s: the format has changed; raise the version.\ngot:\n%swant:\n%s", name, hex.Dump(got), want)
		}
	}
}

func TestFramesRoundTrip(t *testing.T) {
	bodies := [][]byte{nil, []byte("x"), bytes.Repeat([]byte("long"), 1<<20), []byte("after")}
	var stream []byte
	for i, body := range bodies {
		stream = appendFrame(stream, Frame{Shard: topology.ShardID(i), Body: body[:len(body)/2], Tail: body[len(body)/2:]})
	}
	r := bufio.NewReader(bytes.NewReader(stream))
	for i, want := range bodies {
		f, err := readFrame(r, maxFrameBytes)
		if err != nil || f.Shard != topology.ShardID(i) || !bytes.Equal(f.Body, want) {
			t.Fatalf("frame %d came out as shard %d, %d bytes, %v", i, f.Shard, len(f.Body), err)
		}
	}
	if _, err := readFrame(r, maxFrameBytes); err != io.EOF {
		t.Errorf("at the end: %v, want EOF", err)
	}
}

func TestCorruptFramesAreRejected(t *testing.T) {
	good := appendFrame(nil, Frame{Shard: 3, Body: []byte("body")})
	for _, c := range []struct {
		name   string
		change func([]byte) []byte
		want   error
	}{
		{"body", func(b []byte) []byte { b[len(b)-1] ^= 1; return b }, errBadFrame},
		{"shard", func(b []byte) []byte { b[8] ^= 1; return b }, errBadFrame},
		{"checksum", func(b []byte) []byte { b[4] ^= 1; return b }, errBadFrame},
		{"length over the limit", func(b []byte) []byte { b[3] = 0xff; return b }, errBadFrame},
		{"cut in the header", func(b []byte) []byte { return b[:5] }, io.ErrUnexpectedEOF},
		{"cut in the body", func(b []byte) []byte { return b[:len(b)-1] }, io.ErrUnexpectedEOF},
		{"cut before the body", func(b []byte) []byte { return b[:frameHeader] }, io.ErrUnexpectedEOF},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := c.change(bytes.Clone(good))
			if _, err := readFrame(bufio.NewReader(bytes.NewReader(b)), maxFrameBytes); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func FuzzReadFrame(f *testing.F) {
	f.Add(appendFrame(nil, Frame{Shard: 1, Body: []byte("body")}))
	f.Add([]byte{0xff, 0xff, 0xff, 0x00, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, in []byte) {
		r := bufio.NewReader(bytes.NewReader(in))
		var again []byte
		for {
			whole := buffered(r)
			f, err := readFrame(r, maxFrameBytes)
			if err != nil {
				if whole && !errors.Is(err, errBadFrame) {
					t.Errorf("a frame that is there could not be read: %v", err)
				}
				break
			}
			again = appendFrame(again, f)
		}
		if !bytes.HasPrefix(in, again) {
			t.Errorf("frames read from %x encode as %x", in, again)
		}
	})
}

func FuzzReadHello(f *testing.F) {
	places := identity.AddressBook{{Node: 1, Address: "a:1", Incarnation: 7}}
	f.Add(encodeHello(peers.Hello{Cluster: cluster.ID{9}, From: 1, To: 2, Hello: identity.Hello{Addresses: places}}))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Fuzz(func(t *testing.T, in []byte) {
		h, err := readHello(bytes.NewReader(in))
		if err == nil && !bytes.HasPrefix(in, encodeHello(h)) {
			t.Errorf("%x was read as %+v, which is %x", in, h, encodeHello(h))
		}
	})
}
