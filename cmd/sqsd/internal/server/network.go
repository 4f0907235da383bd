package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/control/gather"
	"sqsd/node/control/membership"
	"sqsd/node/peers"
	"sqsd/node/topology"
)

// network implements [daemon.Network] with the transport.
type network struct{ peers *transport.Transport }

func (n network) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	n.peers.Send(to, []transport.Frame{{Shard: shard, Body: frame}})
}

func (n network) Reaches(id topology.NodeID) bool           { return n.peers.Reaches(id) }
func (n network) Downtime(id topology.NodeID) time.Duration { return n.peers.Downtime(id) }
func (n network) Failure(id topology.NodeID) error          { return n.peers.Failure(id) }

func (n network) Request(ctx context.Context, id topology.NodeID, path string, body []byte) (io.ReadCloser, error) {
	return n.peers.Request(ctx, id, path, bytes.NewReader(body))
}

func (n network) Stream(ctx context.Context, id topology.NodeID, path string) (io.ReadCloser, io.WriteCloser, error) {
	sent, body := io.Pipe()
	// A canceled request returns only after the HTTP client's read of the body has returned.
	context.AfterFunc(ctx, func() { body.CloseWithError(context.Cause(ctx)) })
	response, err := n.peers.Request(ctx, id, path, sent)
	return response, body, err
}

// ask implements [membership.Ask].
func (v *Server) ask(ctx context.Context, address string, request []byte) ([]byte, error) {
	if v.peers != nil { // a node that joins has no transport yet
		address = v.peers.Route(address)
	}
	response, err := transport.Ask(ctx, v.dialer, v.peerTLS, address, request)
	if failed, is := errors.AsType[*net.OpError](err); is {
		err = failed.Err // without the ports, which differ each time
	}
	return response, err
}

// probe implements [peers.Probe].
func (v *Server) probe(ctx context.Context, address string, h peers.Hello) (peers.Hello, error) {
	return transport.Probe(ctx, v.dialer, v.peerTLS, address, h)
}

func (v *Server) answerProbes(reply func(peers.Hello) peers.Hello) (stop func()) {
	notYet, _ := json.Marshal(membership.JoinResponse{Reason: "the node at this address has no cluster yet"}) // cannot fail
	return transport.AnswerProbes(v.peerPort.(*net.TCPListener), v.peerTLS, notYet, reply)
}

// newTransport connects the node to its peers.
func (v *Server) newTransport() *transport.Transport {
	d := v.daemon
	return transport.New(transport.Config{
		Table: d.Peers, Certificate: v.peerTLS, Dialer: v.dialer, Routes: takeRoutes(v.cfg.DataDir), Budget: v.flow.Budget(),
		MaxRequests: v.files.PeerRequests,
		Deliver: func(ctx context.Context, from topology.NodeID, frames []transport.Frame) {
			for _, f := range frames {
				if f.Shard == membership.FrameShard {
					d.Members.Deliver(from, f.Body)
				}
			}
			v.loops.Deliver(ctx, from, frames)
		},
		Respond: func(ctx context.Context, request []byte) []byte {
			if string(request) == users.UsageQuery {
				return v.users.UsageResponse()
			}
			if response, ok := v.sessions.Respond(request); ok {
				return response
			}
			return d.Respond(ctx, request)
		},
		HTTP:       http.HandlerFunc(v.servePeer),
		OnPeerDown: func(id topology.NodeID) { d.Host.PeerDown(id) },
		Logger:     v.logger,
	})
}

// servePeer passes a peer's HTTP request to the client table or the daemon.
func (v *Server) servePeer(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == clients.PeerPath {
		v.clients.ServeHTTP(w, r)
		return
	}

	out := &peerResponse{w: w, conn: http.NewResponseController(w)}
	out.conn.EnableFullDuplex() // which HTTP/1 supports
	switch err := v.daemon.Serve(r.Context(), r.URL.RequestURI(), r.Body, out); {
	case err == nil:
	case out.begun:
		panic(http.ErrAbortHandler) // so that the peer sees that the response is incomplete
	case errors.Is(err, gather.ErrUnknownPath):
		http.NotFound(w, r)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// peerResponse implements [gather.Response].
type peerResponse struct {
	w     http.ResponseWriter
	conn  *http.ResponseController
	begun bool
}

func (p *peerResponse) Write(b []byte) (int, error) {
	p.begun = true
	return p.w.Write(b)
}

func (p *peerResponse) Flush() error {
	p.begun = true
	return p.conn.Flush()
}
