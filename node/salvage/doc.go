// Package salvage checks, reads and repairs the stores of a stopped node.
//
//   - [CheckLog] and [CheckState] report corruption.
//   - [Read] recovers a shard's queues in memory, for an export. It never writes to the disk.
//   - [Repair] builds a new state store from the readable part of a corrupt one. It is for single-node servers: a member of a cluster
//     rejoins and receives a snapshot instead.
//
// Read and Repair replay the raft log on top of the last checkpoint. If part of that checkpoint is lost, a logged command may have a
// different effect than it had originally. The replay then errs on the side of keeping messages: it may bring a deleted message back, but
// it does not drop a readable one.
package salvage
