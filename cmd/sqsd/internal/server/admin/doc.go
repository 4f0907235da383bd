// Package admin implements a node's admin endpoint: health checks, metrics, cluster status, and the admin API for membership, users,
// backup and restore, recovery, messages and tracing. [Server.Open] lists the routes.
//
// The admin endpoint has its own listener, so it stays responsive when clients exhaust the connections of the SQS endpoint. The SQS
// endpoint also serves the health checks and the node's metrics, for load balancers and single-port deployments.
//
// The admin API uses no credentials. File permissions protect it: the admin socket in the data directory serves every route, and only the
// node's OS user and root can open it. When authentication is off, local clients can also use most routes over TCP. The socket
// also serves the SQS and SNS APIs, so that the CLI on a node needs neither an access key nor a CA.
package admin
