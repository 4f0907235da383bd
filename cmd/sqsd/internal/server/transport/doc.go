// Package transport carries frames between the nodes of a cluster over TCP.
//
// A node dials every peer once for each lane (package link), and sends frames over those connections; it receives over the connections that
// peers dial, and need not know their lanes. A connection begins with a handshake in which both sides exchange their cluster and node IDs
// and what they know about each other's data; package peers decides its outcome. Frames then flow one way and a heartbeat per second flows
// back, so the sender detects a dead path. If one lane fails, it redials all of them.
//
// The transport is unreliable, as package replica allows: a broken connection loses the frames in flight, and package link decides which
// frames are kept for a slow or dead peer. A checksum protects each frame from corruption.
//
// A connection can instead carry a single request and response ([Ask]), or switch to HTTP for frequent or large requests
// ([Transport.Request]). A [Probe] ends after the hellos.
//
// A peer with a host name is found even while DNS is slow or out of date: see locate.go.
//
// With certificates, all connections use mutual TLS (package certs). Without them there is no authentication or encryption, and the peer
// network must be private.
//
// Frames are opaque here: package host handles those of replicas, and package membership its own.
package transport
