// Package limit bounds the connections and memory that clients can use, before and after authentication.
//
// A [Listener] has a fixed number of connection slots. A connection with a request in progress keeps its slot. When the slots are full, a
// new connection evicts the one that has been idle longest, unauthenticated connections first. A client that hoards connections or never
// completes a request therefore cannot lock others out.
//
// The listener also limits the memory of requests that are not authenticated yet. [Shares] prevents one client from taking all of a
// resource.
package limit
