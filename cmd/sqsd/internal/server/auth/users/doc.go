// Package users manages users, their access keys and their policies, and the roles and quotas that are stored with them.
//
// The user database is one small versioned document ([Document]) that package sqsd/node/access/users replicates to every shard. A
// [Registry] parses the newest version that its node knows. A request needs nothing else:
//
//   - The receiving node looks up the secret and verifies the signature. If it does not know the access key, which may be new, it first
//     asks the leader of shard 0 ([Registry.Lookup]).
//   - The leader that executes the request has at least its own shard's version, so it knows whether the key is still valid and what its
//     user may do (package auth).
//
// A credentials file in the format of AWS's shared credentials adds users that are local to the nodes with that file
// ([Registry.OpenFile]). Their policy files are in the same directory. An invalid file leaves the previous users in place, and errors
// never quote its contents. Generated access keys have a reserved prefix, so the two kinds cannot collide.
//
// Package wire verifies signatures, and package iam evaluates policies.
package users
