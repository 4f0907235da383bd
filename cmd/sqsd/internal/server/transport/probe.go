package transport

import (
	"bufio"
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/dial"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/node/peers"
)

// Probe implements [peers.Probe].
func Probe(ctx context.Context, d *dial.Dialer, as *certs.Pair, address string, h peers.Hello) (_ peers.Hello, err error) {
	defer func() {
		if isSilence(err) {
			err = silentError{err}
		}
	}()

	conn, err := connect(ctx, d, as, address)
	if err != nil {
		return peers.Hello{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return exchangeHellos(conn, h)
}

// isSilence reports whether an error comes from the network rather than from the machine at the address, or from its absence in DNS.
func isSilence(err error) bool {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return !lookup.IsNotFound
	}
	failure, ok := errors.AsType[net.Error](err)
	return (ok && failure.Timeout()) || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) ||
		errors.Is(err, syscall.EHOSTDOWN)
}

type silentError struct{ error }

func (silentError) Is(target error) bool { return target == context.DeadlineExceeded }

// exchangeHellos begins a handshake at the dialer.
func exchangeHellos(conn net.Conn, h peers.Hello) (peers.Hello, error) {
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return peers.Hello{}, err
	}
	if _, err := conn.Write(encodeHello(h)); err != nil {
		return peers.Hello{}, err
	}
	return readHello(conn)
}

// maxProbeAnswers limits the connections that AnswerProbes serves at once.
const maxProbeAnswers = 64

// AnswerProbes serves the listener of a node that has no [Transport] yet, so that dialers do not take the node for a hung one. It replies
// to hellos, responds to every request with notYet, and closes each connection. stop leaves the listener open.
func AnswerProbes(listener *net.TCPListener, as *certs.Pair, notYet []byte, reply func(peers.Hello) peers.Hello) (stop func()) {
	var accepting sync.WaitGroup
	accepting.Go(func() {
		secured := as.Listen(listener)
		slots := make(chan struct{}, maxProbeAnswers)
		for {
			conn, err := secured.Accept()
			if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil { // out of file descriptors, for example
				time.Sleep(limit.RetryPause)
				continue
			}

			slots <- struct{}{}
			go func() {
				defer func() { <-slots }()
				defer conn.Close()
				answerProbe(conn, notYet, reply)
			}()
		}
	})

	return func() {
		listener.SetDeadline(time.Now()) // interrupts Accept
		accepting.Wait()
		listener.SetDeadline(time.Time{})
	}
}

// answerProbe ignores errors, which the dialer logs before it retries.
func answerProbe(conn net.Conn, notYet []byte, reply func(peers.Hello) peers.Hello) {
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	switch o, _ := readOpening(conn); o {
	case peerOpening:
		if h, err := readHelloBody(conn); err == nil {
			conn.Write(encodeHello(reply(h)))
		}
	case askOpening:
		if _, err := readFrame(bufio.NewReader(conn), maxQuestionBytes); err == nil {
			conn.Write(appendFrame(askOpening.encode(), Frame{Body: notYet}))
		}
	}
}
