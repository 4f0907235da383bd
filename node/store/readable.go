package store

import (
	"encoding/binary"
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/topology"
)

// ScanReadable calls f with a shard's log entries in [lo, hi) until f returns false. Unlike [OpenLog], it needs no meta record, and
// continues behind gaps and invalid entries.
func ScanReadable(r disk.Reader, shard topology.ShardID, lo, hi uint64, newest codec.Format, f func(*raftpb.Entry) bool) error {
	var newer error
	err := r.Scan(entryKey(shard, lo), entryKey(shard, hi), func(key, value []byte) bool {
		e, err := decodeLogEntry(binary.BigEndian.Uint64(key[len(key)-8:]), value, newest)
		if err == nil && EntryFormat(e) != 0 {
			_, _, err = ReadEntry(e.GetData(), newest)
		}
		if errors.Is(err, codec.ErrNewerFormat) {
			newer = err
			return false
		}
		return err != nil || f(e)
	})
	return errors.Join(err, newer)
}
