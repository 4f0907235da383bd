// Package users knows who may call: users with their keys and policies.
//
// Those whom all nodes of a cluster know are one small document ([Document]), which every shard has as bytes with a version (queue.Users). Each node takes the latest
// that any of its replicas has, and reads it once ([Register.Take]). Calls need no more than that:
//
//   - The node that takes a call finds the secret there, and checks the signature. It asks a leader first if it does not know the
//     access key, which may be new ([Register.Lookup]).
//   - The leader that carries the call out has at least the document of its shard. So it knows whether the key is still good, and
//     what its user may do. That is for package gate.
//
// A change is made in shard 0 first, which takes a document only if nobody else was faster, and then given to all others
// ([Register.Change]). When they have it, no leader goes by an older one. A shard that cannot be reached gets it later.
//
// A credentials file, in the form of AWS's shared credentials, has more users, whom only the nodes that have the file know
// ([Register.OpenFile]). Policies may stand in files beside it. What cannot be understood changes nothing, and no message says what is
// in the file. The access keys that sqsd makes begin with letters of their own, so nobody mistakes them for those of a file.
//
// Whether a request is signed well is for package wire, and what policies mean for package access.
package users
