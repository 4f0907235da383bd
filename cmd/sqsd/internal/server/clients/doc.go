// Package clients records who uses each queue and topic.
//
// Every node counts the requests that it serves in a [Table]. The table is bounded, lives only in memory and decides nothing, so it is
// neither replicated nor simulated. A [Lister] merges the tables of all nodes into a [Report] of what its caller may see.
package clients
