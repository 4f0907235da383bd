// Package certs protects connections by TLS: it holds the certificates of a node, and makes new ones.
//
// A [Pair] is a certificate with its key, from files that package reload reads again when they change. New connections use what
// the files say by then; those that are open stay. There are two kinds:
//
//   - [Open] has what clients see. Who they are is not asked here: requests may be signed.
//   - [OpenNode] has what nodes show each other. Both sides of a connection must have a certificate of an authority in ca.crt, and
//     whoever has one is a node. Its names do not matter: nodes move, and are told apart by their data.
//
// [NewAuthority] and [NewNode] make all that is needed, for the command "sqsd cert"; those of other programs do as well. The files
// have the names that Kubernetes uses: ca.crt, tls.crt and tls.key.
package certs
