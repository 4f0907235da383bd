package server

import (
	"math"
)

// smallQueuesPerReserve sets the size below which a queue still accepts sends on a low disk: 32 MiB with the largest reserve.
const smallQueuesPerReserve = 64

// sizes are the stores' flush and checkpoint thresholds. Larger ones cost less work but more disk space: the log store keeps about five
// memtables' worth of files for reuse, and each shard keeps the log since its last checkpoint and the entries that slow followers may need.
type sizes struct {
	logMemTable, stateMemTable uint64
	checkpoint, keep           int // of all shards together
}

// sizesFor scales the sizes to a small fraction of the file system, up to their useful maximum.
func sizesFor(total uint64) sizes {
	part := func(of, least, most uint64) uint64 { return min(max(total/of, least), most) }
	return sizes{
		logMemTable:   part(64, 2<<20, 64<<20),
		stateMemTable: part(64, 2<<20, 32<<20),
		checkpoint:    int(part(20, 0, math.MaxInt)),
		keep:          int(part(40, 0, math.MaxInt)),
	}
}
