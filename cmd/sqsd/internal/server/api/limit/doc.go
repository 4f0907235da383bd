// Package limit bounds the connections that clients can use, before and after authentication.
//
// A [Listener] has a fixed number of connection slots. A connection with a request in progress keeps its slot. When the slots are full, a
// new connection evicts the one that has been idle longest, unauthenticated connections first. A client that hoards connections or never
// completes a request therefore cannot lock others out.
//
// [Shares] prevents one client from taking all slots with requests in progress, and [DivideFiles] sizes the listeners.
package limit
