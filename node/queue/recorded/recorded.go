// Package recorded reads, writes and replays recorded logs, which pin the rules of the released formats. Only tests use it.
package recorded

import (
	"compress/gzip"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"sqsd/node/codec"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// version identifies the layout of a file and the inputs of its digests.
const version = 1

// reopenEvery is the number of entries after which a replay restarts its machine, so that the records are also decoded.
const reopenEvery = 50

// Log is the beginning of one shard's log, without raft's own entries.
type Log struct {
	Version int
	// These are the settings of the node that applied the log; see [replica.Config].
	Account, Region string
	Shard           topology.ShardID
	Shards          int

	Entries [][]byte
	// Digests has a hash for each entry: of the results of its commands, and of the whole state after it.
	Digests []uint32
}

// Read decodes the output of [Log.Write].
func Read(r io.Reader) (*Log, error) {
	plain, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}

	var l Log
	if err := gob.NewDecoder(plain).Decode(&l); err != nil {
		return nil, err
	}
	if l.Version != version {
		return nil, fmt.Errorf("the log has version %d, want %d", l.Version, version)
	}
	return &l, nil
}

// Write encodes the log with the digests that this binary computes.
func (l Log) Write(w io.Writer) error {
	l.Version = version
	l.Digests = nil
	r := l.Replay()
	for _, entry := range l.Entries {
		digest, err := r.Apply(entry)
		if err != nil {
			return err
		}
		l.Digests = append(l.Digests, digest)
	}

	compressed, _ := gzip.NewWriterLevel(w, gzip.BestCompression) // the level is valid
	return errors.Join(gob.NewEncoder(compressed).Encode(l), compressed.Close())
}

// Replay applies entries to a shard that starts empty.
type Replay struct {
	// Machine is nil before the first entry, and is replaced from time to time.
	Machine *queue.Machine
	// Reached has the coverage probes, and the pairs of a command and its error code, that have occurred so far.
	Reached map[string]bool

	config  queue.Config
	state   *store.State
	applied int
}

// Replay returns an empty shard with the log's settings.
func (l *Log) Replay() *Replay {
	r := &Replay{Reached: map[string]bool{}, state: store.NewReadOnlyState(memdisk.New(), l.Shard, 0)}
	settings := replica.Config{Account: l.Account, Region: l.Region, Shard: l.Shard, Shards: l.Shards}
	r.config = settings.Machine(func(probe string) { r.Reached[probe] = true })
	return r
}

// Apply applies the next entry, and returns its digest.
func (r *Replay) Apply(entry []byte) (digest uint32, err error) {
	if r.applied%reopenEvery == 0 {
		if r.Machine, err = queue.Open(r.state, r.config); err != nil {
			return 0, err
		}
	}
	r.applied++

	header, commands, err := store.ReadEntry(entry, codec.NewestFormat)
	if err != nil {
		return 0, err
	}

	var results []byte
	_, err = header.Run(r.Machine, commands, func(_ int, cmd wire.Request) {
		result := withoutWording(r.Machine.Apply(cmd, true))
		results = codec.Append(results, &result)

		outcome := cmd.Action()
		if result.Err != nil {
			outcome += " " + result.Err.Code.Query()
		}
		r.Reached[outcome] = true
	})
	r.Machine.Flush()

	state, hashErr := r.state.Hash()
	return crc32.ChecksumIEEE(fmt.Append(results, state)), errors.Join(err, r.Machine.Err(), hashErr)
}

// withoutWording removes the texts of errors, which a release may improve without a new format.
func withoutWording(result queue.Result) queue.Result {
	if result.Err != nil {
		return queue.Result{Err: &wire.Error{Code: result.Err.Code}}
	}

	var failed []wire.BatchResultError
	switch response := result.Response.(type) {
	case *wire.SendMessageBatchResponse:
		failed = response.Failed
	case *wire.BatchResponse:
		failed = response.Failed
	}
	for i := range failed {
		failed[i].Message = ""
	}
	return result
}
