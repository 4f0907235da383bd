package certs

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"testing"
	"time"
)

type countedConn struct {
	net.Conn
	writes int
}

func (c *countedConn) Write(b []byte) (int, error) {
	c.writes++
	return c.Conn.Write(b)
}

func TestGatheredWriteArrivesWholeInFewSystemCalls(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	near, far := net.Pipe()
	defer near.Close()
	far.SetDeadline(time.Now().Add(time.Minute))
	socket := &countedConn{Conn: near}
	client := newGatheringClient(socket, &tls.Config{InsecureSkipVerify: true})
	server := tls.Server(far, &tls.Config{Certificates: web.TLS.Certificates, SessionTicketsDisabled: true})
	const record = 16 << 10
	for i, size := range []int{gatherBytes, 1, record, record + 1, 2*record - 1, gatherBytes, gatherBytes + 1, 1 << 20} {
		sent, got, done := make([]byte, size), make([]byte, size), make(chan error, 1)
		rand.Read(sent)
		socket.writes = 0
		go func() {
			_, err := client.Write(sent)
			done <- err
		}()
		if _, err := io.ReadFull(server, got); err != nil || <-done != nil || !bytes.Equal(got, sent) {
			t.Fatalf("%d bytes did not arrive: %v", size, err)
		}
		if most := size/gatherBytes + 2; i > 0 && socket.writes > most { // the first includes the handshake
			t.Errorf("%d bytes took %d writes, want at most %d", size, socket.writes, most)
		}
	}
}
