// Package jepsen tests sqsd as a black box: real processes on real sockets and files, under load, while it kills, pauses and partitions
// them.
//
// A test combines:
//
//   - a [Cluster] of sqsd processes whose peer connections pass through proxies ([Link]) that can drop them;
//   - clients ([Client]) that send JSON requests to any node and record them in a [History];
//   - a workload ([Load]) that sends, publishes, receives, deletes, lets deliveries expire and reuses stale handles, followed by a [Drain];
//   - optionally [Bursts] of large messages and of their consumers; the history holds only a label for each large body;
//   - optionally a [Sequence], which sends to one FIFO group as fast as it can and verifies the order;
//   - [Check], which runs package model on the history and allows no status but 200 and 503, and [WorstOutage], which measures failover.
//
// The long test needs Linux, the ip command and FUSE, and runs [Sandboxed]. Each node is a [Host] with its own network namespace, disk and
// clock. Clients use the AWS SDK for Go, and a [Nemesis] draws faults from a seed. The load comes in waves ([Wave]), so that one history is
// checked while the next is recorded.
//
//	make jepsen-long JEPSEN_TIME=10m
//	make jepsen-long JEPSEN_TIME=10m JEPSEN_BUG=21-log-not-synced
//
// The other tests take about a minute by default. Flags lengthen them:
//
//	go test ./jepsen -run TestLeaderKill -kills 10
//	go test ./jepsen -run TestFaultsInTurn -rounds 5
//	go test ./jepsen -run TestDeadLetters -kills 10
//	go test ./jepsen -run TestFIFO -sends 10000 -raced-ids 5000 -fifo-kills 3
//
// -artifacts keeps the nodes' logs and, after a failure, the history and porcupine's visualizations.
package jepsen
