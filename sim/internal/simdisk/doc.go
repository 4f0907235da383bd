// Package simdisk simulates the disk of a machine. A [Disk] has a [Volume] for each of the node's two stores. Volumes survive crashes,
// and a node uses them through a [Store] that is valid for one boot.
//
// # Fault model
//
// A sync takes the disk's latency, or up to a hundred times as long during a stall. A crash keeps all batches up to the last completed
// sync, and any prefix of the later ones. Once a disk fails, every write and sync returns an error until the node restarts. A full disk
// may stay full across restarts. A key range may become unreadable, but a read never returns wrong bytes: the tests of
// node/disk/pebbledisk show that Pebble detects those. Reads and writes take time: see [Work] and [Device]. Background reads run
// after their call, and complete in any order.
//
// The log is stored by the production segment log, on simulated files. A crash interrupts it at any file operation, and a power cut tears
// its unsynced writes. At each crash a copy of the files also suffers some [Damage], which recovery must report unless nothing is lost.
// On some disks, the production layer for large bodies links those files into the state's directory, which crashes and is damaged too.
//
// The stores also detect misuse: a SingleDelete of a key that was set twice (see memdisk.Content), use after a crash, and reads of
// a closed snapshot.
//
// # Files
//
//	a disk and its current faults         disk_faults.go
//	which writes are visible or durable   volume_durability.go
//	what a crash or power cut loses       crash.go
//	the calls that a node makes           store_for_node.go, store_snapshot.go
//	the time and cost of reads            background.go, cold.go, work.go
//	unreadable key ranges                 corruption.go
//	production code on simulated files    segments.go, bodies.go, memory_filesystem.go
//	checking those files on an idle node  check_idle_files.go
//	reads from a real storage engine      pebble.go
package simdisk
