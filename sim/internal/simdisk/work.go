package simdisk

import (
	"time"

	"sqsd/node/disk"
)

// Work counts the operations of stores.
type Work struct {
	Reads       int // gets and scans
	Records     int // records that scans have read
	Writes      int
	DeviceReads int // see Device
}

// The costs are those of real Pebble, measured by BenchmarkOperation in node/disk/pebbledisk, for records of 200 bytes in its cache.
const (
	readCost   = 10 * time.Microsecond
	recordCost = 300 * time.Nanosecond
	writeCost  = 3 * time.Microsecond
)

// Since returns the work that was done after an earlier count.
func (w Work) Since(before Work) Work {
	return Work{w.Reads - before.Reads, w.Records - before.Records, w.Writes - before.Writes, w.DeviceReads - before.DeviceReads}
}

// Cost returns the processor time that the work takes.
func (w Work) Cost() time.Duration {
	return time.Duration(w.Reads)*readCost + time.Duration(w.Records)*recordCost + time.Duration(w.Writes)*writeCost
}

// countedReader counts reads as work.
type countedReader struct {
	disk.Reader
	work *Work
}

func (r countedReader) Get(key []byte) ([]byte, error) {
	r.work.Reads++
	return r.Reader.Get(key)
}

func (r countedReader) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	r.work.Reads++
	return r.Reader.Scan(lo, hi, func(key, value []byte) bool {
		r.work.Records++
		return f(key, value)
	})
}
