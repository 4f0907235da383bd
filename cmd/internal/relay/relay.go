// Package relay forwards TCP connections with a fixed delay, so that processes on one machine behave as if a network separated them.
package relay

import (
	"bytes"
	"net"
	"sync"
	"time"
)

const (
	// A direction of a connection holds up to maxChunks reads of up to chunkBytes each. Beyond that, TCP's flow control slows the sender.
	chunkBytes = 64 << 10
	maxChunks  = 1024
)

// Serve forwards the connections of l to the target address, and holds every byte for the delay in both directions. Bytes in transit do
// not delay each other. Serve returns when Accept fails; open connections continue.
func Serve(l net.Listener, target string, delay time.Duration) error {
	for {
		client, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer client.Close()
			server, err := net.Dial("tcp", target)
			if err != nil {
				return // the client sees a closed connection, and retries as it would after a refusal
			}
			defer server.Close()

			var both sync.WaitGroup
			both.Go(func() { forward(server, client, delay) })
			both.Go(func() { forward(client, server, delay) })
			both.Wait()
		}()
	}
}

// chunk is the result of one read.
type chunk struct {
	data []byte
	due  time.Time
}

// forward copies one direction of a connection until it ends, and then closes the destination.
func forward(to, from net.Conn, delay time.Duration) {
	defer to.Close()

	chunks := make(chan chunk, maxChunks)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, chunkBytes); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
		}
	}()

	clock := newSleeper()
	defer clock.close()
	for c := range chunks {
		clock.sleep(time.Until(c.due))
		if _, err := to.Write(c.data); err != nil {
			from.Close() // ends the reader
		}
	}
}
