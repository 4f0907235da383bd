package server

import (
	"context"
	"errors"
	"net"

	"sqsd/node/daemon"
	"sqsd/wire"
)

// The SQS and admin endpoints serve from the moment their ports are open, so that health checks get a response while the node joins its
// cluster or opens its stores. Other requests wait at a gate.

// serveEndpoints starts serving the SQS, admin and metrics ports.
func (v *Server) serveEndpoints() {
	go func() { v.served <- v.endpoint.Serve(v.listener, backend{v}, v.admin) }()
	if v.adminPort != nil {
		go func() { v.served <- v.admin.Serve(v.tls.Listen(v.adminPort)) }()
	}
	if v.scrapePort != nil {
		go func() { v.served <- v.admin.ServeMetrics(v.scrapePort) }()
	}
}

// reportJoinWait lets admin commands explain a join, which may wait until an operator acts.
func (v *Server) reportJoinWait(why string) {
	v.admin.SetJoinWait(why)
	v.socketOnce.Do(v.openSocket)
}

// abortStart handles a failure to open the node. Waiting requests fail at once, because this process will never execute them. Health checks
// are served until it returns, which can take long if the node rejoins.
func (v *Server) abortStart(ctx context.Context, err error) error {
	v.sqsGate.Fail()
	v.adminGate.Fail()
	if v.peerPort != nil {
		v.peerPort.Close()
	}

	err = v.handleFailure(ctx, err)
	v.endpoint.Shutdown(0)
	v.admin.Shutdown()
	for _, l := range []net.Listener{v.listener, v.adminPort, v.scrapePort, v.socket} {
		if l != nil {
			<-v.served // each endpoint closes its port before it reports
		}
	}

	if v.dir != nil {
		err = errors.Join(err, v.dir.Close())
	}
	return err
}

// backend implements [wire.Backend] with the authorizer, which exists by the time the gate admits a request.
type backend struct{ v *Server }

func (b backend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return b.v.authorizer.Do(ctx, req)
}

// health implements [admin.Health].
type health struct{ v *Server }

func (h health) Live() error { return h.v.daemon.Live() }

func (h health) Ready(from string) error {
	if !h.v.sqsGate.IsOpen() { // the node may be open, but still be creating the queues of --queues
		return daemon.ErrStarting
	}
	return h.v.daemon.Ready(from)
}
