// Package cluster defines cluster IDs, node IDs and peer addresses, and parses them from settings.
//
// It has values only: it opens no connections and does not track membership, which the shards replicate.
package cluster
