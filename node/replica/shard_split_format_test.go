package replica

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

func TestShardRejectsNewerRecords(t *testing.T) {
	for format := codec.ServedFormat; format <= codec.NewestFormat; format++ {
		w := newConfiguredWorld(t, 1, func(c *Config) { c.Format = format })
		w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
		for _, of := range []codec.Format{format, format + 1} {
			record := string([]byte{byte(of)})
			for _, req := range []wire.Request{
				&queue.RequireFormatCommand{Format: of},
				&queue.IngestCommand{Keys: []queue.StoredKey{{Value: record}}},
				&queue.IngestCommand{Last: true, Catalog: record},
				&queue.IngestCommand{Last: true, Counts: record},
				&queue.IngestCommand{Last: true, Tasks: []queue.StoredTask{{Task: record}}},
				&queue.IngestCommand{Last: true, Tasks: []queue.StoredTask{{Progress: record}}},
			} {
				call := submit(w.leader(), req)
				if w.run(DefaultConfig().CallTimeout); !call.ended || (call.res.Err != nil) != (of > format) {
					t.Errorf("format %d, %#v: ended %t with %v", format, req, call.ended, call.res.Err)
				}
			}
		}
	}
}

func TestQueueIsNotFrozenForOlderShard(t *testing.T) {
	w, name := newWorld(t, 1), nameInShard("q", 1)
	w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	r := w.leader()
	w.do(r, &wire.CreateQueueRequest{QueueName: name})
	w.lose = isCrossShard
	w.do(r, &queue.SplitCommand{Shards: 2, Migrate: true}, &queue.CopyCommand{QueueName: name})
	r.service.splits.targetFormat = codec.NewestFormat - 1
	submit(r, &queue.FreezeCommand{}) // from before this shard's upgrade
	w.run(2 * r.cfg.CallTimeout)
	w.do(r, sendTo(name, "m"))
}
