// Package disk is an in-memory file system for tests of real processes, mounted with FUSE. It can be slow or full, and it loses unsynced
// writes on a power failure.
//
// # Fault model
//
// Synced file contents and the entries of synced directories are durable and never corrupted. On a power failure, each file and directory
// independently either reverts to its last synced state or keeps all later changes. A new file may thus vanish if its directory was not
// synced, or be empty if the file itself was not.
package disk
