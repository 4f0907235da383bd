// Package datadir manages a node's data directory. One process at a time uses it, and it belongs to one node.
//
// [Open] locks the directory. [Dir.Claim] compares the node's settings with the directory's node metadata (sqsd.json), or writes that file
// if the directory is new. A node therefore cannot start on another node's data or with a different shard count.
//
// A node with unusable data rejoins under a new ID: [Dir.StageMetadata] and [Dir.CommitMetadata] replace the metadata and quarantine the
// old data.
//
// [Space] monitors free disk space.
//
// [Dir.Inspect] and [Dir.CheckFiles] supply the facts from which package daemon detects damaged metadata and deleted files.
package datadir
