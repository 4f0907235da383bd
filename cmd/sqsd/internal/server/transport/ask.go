package transport

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/dial"
	"sqsd/node/topology"
)

const (
	askTimeout       = 15 * time.Second // for a request and its response
	maxQuestionBytes = 64 << 10
)

// Ask sends one request to the node at address on a new connection, and returns the response. The caller need not be a member, so a joining
// node without an ID can use it. Packages membership and admin define the contents.
func Ask(ctx context.Context, d *dial.Dialer, as *certs.Pair, address string, question []byte) (answer []byte, err error) {
	conn, answer, err := askBy(ctx, d, as, address, question)
	if err == nil {
		conn.Close()
	}
	return answer, err
}

// askBy is like Ask, but also returns the connection, which the caller must close.
func askBy(ctx context.Context, d *dial.Dialer, as *certs.Pair, address string, question []byte) (net.Conn, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()

	conn, err := connect(ctx, d, as, address)
	if err != nil {
		return nil, nil, err
	}

	stop := context.AfterFunc(ctx, func() { conn.Close() }) // may run after the return, so conn must not be a named result
	answer, err := exchange(conn, question)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, nil, as.Explain(err)
	}
	return conn, answer, nil
}

func exchange(conn net.Conn, question []byte) (answer []byte, err error) {
	if _, err := conn.Write(appendFrame(askOpening.encode(), Frame{Body: question})); err != nil {
		return nil, err
	}
	if _, err := readOpening(conn); err != nil {
		return nil, err
	}
	f, err := readFrame(bufio.NewReader(conn), maxFrameBytes) // the peer sends nothing more until this side writes
	return f.Body, unexpected(err)
}

// Ask sends one request to a peer.
func (t *Transport) Ask(ctx context.Context, id topology.NodeID, question []byte) (answer []byte, err error) {
	if err := t.requests.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer t.requests.Release(1)
	return Ask(ctx, t.cfg.Dialer, t.cfg.Certificate, t.routeTo(id), question)
}

// AskAll sends the same request to several peers concurrently, and returns the responses and the errors by peer.
func (t *Transport) AskAll(
	ctx context.Context, peers []topology.NodeID, question string,
) (map[topology.NodeID][]byte, map[topology.NodeID]error) {
	var mu sync.Mutex
	var asked sync.WaitGroup
	answers := map[topology.NodeID][]byte{}
	failures := map[topology.NodeID]error{}

	for _, id := range peers {
		asked.Go(func() {
			answer, err := t.Ask(ctx, id, []byte(question))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failures[id] = err
				return
			}
			answers[id] = answer
		})
	}
	asked.Wait()
	return answers, failures
}

// NewDialer returns a dialer for connections between nodes.
func NewDialer() *dial.Dialer { return &dial.Dialer{Timeout: dialTimeout} }

// connect connects to the node at an address.
func connect(ctx context.Context, d *dial.Dialer, as *certs.Pair, address string) (net.Conn, error) {
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return as.Client(conn), nil
}

// serveRequest responds to the request that opened a connection.
func (t *Transport) serveRequest(ctx context.Context, conn net.Conn) error {
	f, err := readFrame(bufio.NewReader(conn), maxQuestionBytes)
	if err != nil {
		return fmt.Errorf("read request: %w", unexpected(err))
	}

	if string(f.Body) == httpQuestion {
		return t.serveHTTP(conn)
	}

	var answer []byte
	if peer, ok := strings.CutPrefix(string(f.Body), whereQuestion); ok {
		answer = t.answerWhere(peer)
	} else {
		answer = t.cfg.Respond(ctx, f.Body)
	}

	if err := conn.SetDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err = conn.Write(appendFrame(askOpening.encode(), Frame{Body: answer}))
	return err
}
