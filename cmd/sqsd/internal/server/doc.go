// Package server runs one node. It opens the other packages, wires them together, and stops them in order:
//
//	certs                TLS certificates
//	auth/users           users and access keys
//	encrypt              encryption at rest
//	datadir              the data directory and its owner
//	node/daemon          the node itself, on pebbledisk stores
//	eventloop            the threads of its replicas
//	cluster/transport    its connections to peers
//	api                  the SQS endpoint
//	admin                the admin endpoint and the console
//
// [Start] opens everything, so a server that cannot serve fails before it announces itself. Health checks get a response meanwhile
// (endpoints.go). [Server.Serve] runs until its context ends or until the first disk or replica failure. A cluster node with unusable data
// rejoins as a new member, and a single-node server repairs a corrupt state store (repair.go). Any other failure ends the process with an
// error that tells the operator what to do.
//
// [StartTest] starts the in-memory server behind sqsd --test. Package config validates the settings for both.
package server
