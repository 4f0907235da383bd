// Package certs loads, verifies and creates TLS certificates.
//
// A [Pair] is a certificate with its key, reloaded when the files change. New connections use the current certificate, and open connections
// are not affected. There are two kinds:
//
//   - [Open] loads the server certificate for the SQS and admin endpoints. Clients authenticate by signing requests, not with TLS.
//   - [OpenNode] loads the certificate for mutual TLS between nodes. Any certificate issued by a CA in ca.crt identifies a node. Host names
//     are not verified, because nodes change addresses and are identified by their data.
//
// [NewCA] and [NewNode] create certificates for "sqsd cert"; certificates from other tools work too. The files have the names that
// Kubernetes uses: ca.crt, tls.crt and tls.key.
package certs
