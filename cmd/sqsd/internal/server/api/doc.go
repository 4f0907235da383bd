// Package api serves the SQS endpoint over HTTP or HTTPS.
//
// Package wire decodes requests, and package node/host executes them. This package enforces timeouts and, through package limit, connection
// limits. It connects each socket to package node/admission/flow, which admits large requests and disconnects slow clients. It also handles
// proxy headers and CORS, and logs front-end panics, which cannot affect a queue. Health checks and metrics requests on this port go to
// package admin. Package startup holds the other requests until the node is open, and package pace spreads bursts.
//
// An [Endpoint] owns the listener that it is given.
package api
