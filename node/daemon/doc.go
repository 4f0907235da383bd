// Package daemon is a whole sqsd node, without its threads, sockets and files. The server and the simulator both run it.
//
// The caller takes a [Daemon] through these steps, and opens what the next one needs in between:
//
//	New         health checks are answered from here on
//	Claim       reads the node's ID from the data directory; a new node first joins its cluster
//	OpenPeers   starts the node's next incarnation                                  needs the disk
//	Open        opens the replicas and the control plane                            needs the network and the event loops
//	Run         starts the background tasks, among them the bootstrap of a new cluster
//	Leave       transfers leadership and waits for load balancers
//	Stop        fails the requests that still wait
//
// After a fatal error the caller ends the process. If the node's data is unusable ([IsUnusableData]), it calls [Daemon.Rejoin] first.
//
// The methods that take a context block, and must run in a task (package task). The parts of a node are:
//
//	node/peers               which nodes are accepted as peers, and their addresses
//	node/host                the replicas, and the routing of requests
//	node/control/gather      queries over all shards
//	node/control/membership  the controller, joins, removals and splits
//	node/control/recovery    recovery of shards that have lost their quorum
//	node/control/health      the verdicts "healthy" and "safe to stop"; docs/internals/membership.md has the others
//	node/access/users        replication of the user database
//	node/backup              backups and imports
package daemon
