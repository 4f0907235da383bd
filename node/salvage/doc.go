// Package salvage checks, reads and repairs the stores of a stopped node.
//
//   - [CheckLog] and [CheckState] report corruption.
//   - [Export] recovers all shards in memory, from the stores of one or more nodes. It never writes to the disk.
//   - [Rebuild] builds a new state store from the readable part of a corrupt one. It is for single-node servers: a member of a cluster
//     rejoins and receives a snapshot instead.
//
// Both replay the raft log on top of the last checkpoint. If part of that checkpoint is lost, a logged command may have a different effect
// than it had originally. Whatever such a replay removes is therefore quarantined: an export includes it, and Rebuild returns it.
// Entries behind a gap are not replayed at all. An export only extracts their messages and definitions.
package salvage
