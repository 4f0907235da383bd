package server

import (
	"math"
)

// smallQueuesPerReserve sets the size below which a queue still accepts sends on a low disk: 32 MiB with the largest reserve.
const smallQueuesPerReserve = 64

// sizes are how much the stores write before they tidy up. Larger ones cost less work, and more of the disk: the log store
// keeps about five memtables' worth of files to reuse, and each shard the log since its last checkpoint and what slow
// followers may need.
type sizes struct {
	logMemTable, stateMemTable uint64
	checkpoint, keep           int // of all shards together
}

// sizesFor makes all that a small part of a file system, and no larger than is of use.
func sizesFor(total uint64) sizes {
	part := func(of, least, most uint64) uint64 { return min(max(total/of, least), most) }
	return sizes{
		logMemTable:   part(64, 2<<20, 64<<20),
		stateMemTable: part(64, 2<<20, 32<<20),
		checkpoint:    int(part(20, 0, math.MaxInt)),
		keep:          int(part(40, 0, math.MaxInt)),
	}
}
