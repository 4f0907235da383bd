package relay

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"time"
)

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// connect returns the two ends of a connection through a relay.
func connect(t *testing.T, delay time.Duration) (client, server net.Conn) {
	t.Helper()
	front, back := listen(t), listen(t)
	go Serve(front, back.Addr().String(), delay)
	client, err := net.Dial("tcp", front.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	if server, err = back.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return client, server
}

func TestBytesArriveInOrderBeforeTheClose(t *testing.T) {
	client, server := connect(t, time.Millisecond)
	sent := make([]byte, 20*chunkBytes)
	rand.Read(sent)
	go func() {
		client.Write(sent)
		client.Close()
	}()
	if got, err := io.ReadAll(server); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("received %d of %d bytes, equal: %v, %v", len(got), len(sent), bytes.Equal(got, sent), err)
	}
}

// Only the lower bound is checked, which a slow machine cannot break.
func TestRelayDelaysBothDirections(t *testing.T) {
	const delay = 20 * time.Millisecond
	client, server := connect(t, delay)
	go io.Copy(server, server)
	start, b := time.Now(), make([]byte, 1)
	client.Write(b)
	if _, err := client.Read(b); err != nil || time.Since(start) < 2*delay {
		t.Errorf("the round trip took %v, want at least %v: %v", time.Since(start), 2*delay, err)
	}
}
