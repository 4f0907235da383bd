// Package transport carries frames between the nodes of a cluster over TCP.
//
// A node dials every other node and sends frames over that connection; it receives over the connections that others
// dial. A connection opens with a handshake in which both sides say which cluster and which node they are, and what they
// know of each other's data. Then frames go one way and a beat every second goes the other way, so that a sender notices
// a dead path and dials anew.
//
// The transport is unreliable, as package node allows: frames that wait for a slow or dead peer are dropped, oldest
// first, and a broken connection loses what was on its way. It never changes a frame: a checksum guards each one.
//
// A connection may also open with a question, which gets one answer, or with the wish for HTTP, by which peers ask for what is long or is
// asked often.
//
// Connections are protected by mutual TLS, those that ask a question among them: package certificate says who is a node, and nobody
// else gets a byte. Without certificates nothing here authenticates or encrypts, and the network between peers must be private.
//
// What a frame means is for others: package host has those of replicas, package members its own. These, endpoint and server import
// this package.
package transport
