package queue

import (
	"strconv"
	"testing"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// cacheModel counts the reads of records that were neither read nor written before.
type cacheModel struct {
	Store
	cached map[string]bool
	misses
}

// misses counts each cold message, because consecutive ones may be far apart on a disk. An index is dense, so a scan of it counts once.
type misses struct{ messages, indexes int }

func (c *cacheModel) visit(key []byte) (missesIndex bool) {
	isCold, isMessage := !c.cached[string(key)], IsMessage(key) || keys.ClassOf(key) == keys.OutboxEntry
	c.cached[string(key)] = true
	if isCold && isMessage {
		c.messages++
	}
	return isCold && !isMessage
}

func (c *cacheModel) Set(key, value []byte) {
	c.cached[string(key)] = true
	c.Store.Set(key, value)
}

func (c *cacheModel) Get(key []byte) ([]byte, error) {
	value, err := c.Store.Get(key)
	if err == nil && c.visit(key) {
		c.indexes++
	}
	return value, err
}

func (c *cacheModel) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	missed := false
	err := c.Store.Scan(lo, hi, func(key, value []byte) bool {
		missed = c.visit(key) || missed
		return f(key, value)
	})
	if missed {
		c.indexes++
	}
	return err
}

// coldShard plays a replica that has restarted with an empty cache.
type coldShard struct {
	*workShard
	background int // the messages that were read off the loop
}

const coldBacklog, coldGroups = 2000, 80

// maxIndexMisses allows for the pages of a queue's own sets, such as its line of turns.
const maxIndexMisses = 8

func (s *coldShard) evict() {
	s.Begin(Stamp{Time: s.Now(), Limits: DefaultLimits(), Format: newestFormat})
	s.Flush()
	s.cache = &cacheModel{Store: &s.disk, cached: map[string]bool{}}
	s.restart()
	s.cache.misses = misses{}
}

func (s *coldShard) interleaved() wire.NewMessage {
	return s.inGroup(strconv.Itoa(s.serial % coldGroups))()
}

// failOnce receives the first messages of every group, lets their timeouts end, and returns their handles.
func (s *coldShard) failOnce() (handles []string) {
	for range coldGroups + spareMessages {
		handles = append(handles, s.receive(10, 1)...)
	}
	s.wait("", 1)
	return handles
}

func (s *coldShard) offLoop(reads ...Read) {
	onLoop := s.cache.misses
	for _, read := range reads {
		if err := read(s.cache); err != nil {
			s.t.Fatal(err)
		}
	}
	s.background += s.cache.messages - onLoop.messages
	s.cache.misses = onLoop
}

// entry applies commands as a replica does, and checks what that has read on the loop.
func (s *coldShard) entry(commands ...wire.Request) {
	stamp := Stamp{Time: s.clock, Limits: DefaultLimits(), Format: newestFormat}
	for p, reads := s.PrefetchEntry(stamp, commands); reads != nil; reads = p.Next(true) {
		s.offLoop(reads...)
	}
	s.Begin(stamp)
	for _, cmd := range commands {
		s.offLoop(ReadMessages(s.Apply(cmd, true).Unread)...)
	}
	s.Flush()
	s.checkStep()
	s.clock += second / 10
}

func (s *coldShard) checkStep() {
	if got := s.cache.misses; got.messages > 0 || got.indexes > maxIndexMisses || s.Err() != nil {
		s.t.Errorf("a step waited for %d messages and %d parts of indexes (error: %v)", got.messages, got.indexes, s.Err())
	}
	s.cache.misses = misses{}
}

func (s *coldShard) consume() {
	s.evict()
	for range 6 {
		s.entry(s.receiving(10, 30), s.receiving(10, 30), s.receiving(10, 30), s.receiving(10, 30), s.receiving(10, 30))
	}
}

func (s *coldShard) tick() {
	for range 5 {
		s.entry()
	}
}

func (s *coldShard) deadLetterAfterOneReceive() {
	s.must(s.setting(wire.AttrRedrivePolicy, redriveTo(s.dead.Name, 1)))
}

var coldReaders = map[string]func(*coldShard){
	"receives": (*coldShard).consume,
	"redeliveries": func(s *coldShard) {
		s.failOnce()
		s.consume()
	},
	"dead letters": func(s *coldShard) {
		s.failOnce()
		s.deadLetterAfterOneReceive()
		s.consume()
	},
	"dead letters whose timeouts end in the entry": func(s *coldShard) {
		s.receive(10, 1)
		s.deadLetterAfterOneReceive()
		s.clock += second
		s.consume()
	},
	"dead letters in groups of unequal size": func(s *coldShard) {
		s.must(&wire.PurgeQueueRequest{QueueRef: s.q})
		s.send(5, s.inOwnGroup)
		s.send(45, s.inGroup("large"))
		s.failOnce()
		s.deadLetterAfterOneReceive()
		s.consume()
	},
	"dead letters beside tenants that wait": func(s *coldShard) {
		s.must(&wire.PurgeQueueRequest{QueueRef: s.q})
		for i := range 4 {
			s.send(6+i, s.inGroup(tenant(i)))
			s.receive(10, 600)
		}
		for i := range 5 {
			s.send(60, s.inGroup(tenant(i)))
		}
		s.failOnce()
		s.deadLetterAfterOneReceive()
		s.consume()
	},
	"outdated handles": func(s *coldShard) {
		handles := s.failOnce()
		s.evict()
		s.entry(s.deleting(handles[200:202]...))
	},
	"delete and keep": func(s *coldShard) {
		s.tag(wire.KeepDeletedTag, "1h")
		handles := s.receive(2, 30)
		s.evict()
		s.entry(s.deleting(handles...))
	},
	"discard": func(s *coldShard) {
		discard := s.discarding(500).(*wire.DiscardRequest)
		discard.Messages = discard.Messages[:2]
		s.evict()
		s.entry(discard)
	},
	"expiry": func(s *coldShard) {
		s.evict()
		s.clock += wire.MaxRetentionSeconds * second
		s.tick()
	},
	"expiry of messages that were sent over time": func(s *coldShard) {
		s.must(&wire.PurgeQueueRequest{QueueRef: s.q})
		for range 30 {
			s.clock++
			s.send(40, s.inGroup("one"))
		}
		s.wait("", dueSeconds)
		s.evict()
		s.clock += wire.MaxRetentionSeconds * second
		s.tick()
	},
	"shorter retention": func(s *coldShard) {
		s.evict()
		s.clock += 61 * second
		s.entry(s.setting(wire.AttrMessageRetentionPeriod, 60))
	},
	"move task": func(s *coldShard) {
		s.evict()
		s.entry(&wire.StartMessageMoveTaskRequest{Source: s.q.Name, DestinationARN: arnOf(s.dead)})
		s.tick()
	},
	"move task whose entries come late": func(s *coldShard) {
		s.evict()
		s.entry(&wire.StartMessageMoveTaskRequest{Source: s.q.Name, DestinationARN: arnOf(s.dead)})
		s.clock += 2 * second
		s.tick()
	},
	"move task that skips messages in flight": func(s *coldShard) {
		for range coldGroups {
			s.receive(10, dueSeconds)
		}
		s.send(10, s.plain)
		s.evict()
		s.entry(&wire.StartMessageMoveTaskRequest{Source: s.q.Name, DestinationARN: arnOf(s.dead)})
		s.tick()
	},
	"move task that skips messages in a late entry": func(s *coldShard) {
		s.send(4*maxStepScan, s.plain)
		for range (coldBacklog + 4*maxStepScan) / 10 {
			s.receive(10, dueSeconds)
		}
		s.send(10, s.plain)
		s.must(&wire.StartMessageMoveTaskRequest{Source: s.q.Name, DestinationARN: arnOf(s.dead)})
		s.evict()
		s.clock += 2 * second
		s.tick()
	},
	"longer delay": func(s *coldShard) {
		s.wait("", dueSeconds)
		s.send(3*maxStep, s.interleaved)
		s.evict()
		s.entry(s.setting(wire.AttrDelaySeconds, dueSeconds/2))
		s.tick()
		s.consume()
	},
	"outbox of a shard that is splitting": func(s *coldShard) {
		s.must(&SplitCommand{Shards: 3, Migrate: true})
		for range maxTransfers {
			s.appendToOutbox(&outboxEntry{Transfer: Transfer{Target: "elsewhere", Reason: DeadLetter}}, 1)
		}
		s.evict()
		s.SplitDone()
		s.offLoop(s.PrefetchChunk("", 1, s.clock)...)
		s.PendingMigrations()
		s.checkStep()
		s.must(&CopyCommand{QueueName: s.q.Name})
		s.evict()
		s.entry(&FreezeCommand{})
	},
	"outbox": func(s *coldShard) {
		for range 2 * maxTransfers {
			s.must(s.publishing())
		}
		s.evict()
		s.offLoop(s.PrefetchTransfers(copyLane, 1<<20, s.clock)...)
		batch := s.NextTransfers(copyLane, 1<<20)
		s.checkStep()
		outcomes := s.must(batch).(*AcceptResponse).Outcomes
		s.evict()
		s.entry(&SettleCommand{To: copyLane, Outcomes: outcomes})
	},
	"peek": func(s *coldShard) {
		peek := &wire.PeekRequest{QueueRef: s.q, After: 500, MaxResults: wire.Int(100)}
		s.evict()
		s.offLoop(s.PrefetchPeek(peek, s.clock)...)
		s.must(peek)
	},
	"oldest message": func(s *coldShard) {
		s.evict()
		s.offLoop(s.PrefetchOldest(s.q.Name, s.clock)...)
		s.Oldest(s.q.Name)
	},
	"sample of keys": func(s *coldShard) {
		s.evict()
		s.offLoop(s.KeyScanStep(&KeyScan{Sample: true}))
	},
	"split": func(s *coldShard) {
		s.must(&SplitCommand{Shards: 3, Migrate: true})
		s.must(&CopyCommand{QueueName: s.q.Name})
		s.send(200, s.plain)
		s.evict()
		for chunk := new(IngestCommand); !chunk.Last; s.checkStep() {
			s.offLoop(s.PrefetchChunk(chunk.Until, 16<<10, s.clock)...)
			chunk, _ = s.NextChunk(chunk.Until, 16<<10)
		}
	},
}

func TestStepsWaitForNoColdMessage(t *testing.T) {
	for name, read := range coldReaders {
		for kind, queue := range map[string]string{"standard": standardQueue, "fair": standardQueue, "FIFO": fifoQueue} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				s := &coldShard{}
				newWorkShard(t, queue, map[string]bool{}, func(w *workShard) {
					s.workShard = w
					if kind == "standard" {
						s.send(coldBacklog, s.plain)
					} else {
						s.send(coldBacklog, s.interleaved)
					}
				})
				read(s)
				s.checkStep()
				if s.background == 0 {
					t.Error("no cold message was read")
				}
			})
		}
	}
}

func TestRecentMessagesNeedNoBackgroundRead(t *testing.T) {
	s := &coldShard{workShard: newWorkShard(t, fifoQueue, map[string]bool{}, func(*workShard) {})}
	s.untilEmpty("", func() { s.delete(s.receive(10, 30)...) })
	s.evict()
	s.send(10, s.interleaved)
	id, _ := s.Lookup(fifoQueue)
	if now, later := s.ReadCost(id, s.clock), s.ReadCost(id, s.clock+2*second); now != 0 || later == 0 {
		t.Errorf("a read costs %d now and %d later, want a cost only later", now, later)
	}
	receive := s.receiving(10, 30)
	_, reads := s.PrefetchEntry(Stamp{Time: s.clock, Limits: s.Machine.limits}, []wire.Request{receive})
	if len(reads) > 0 || len(s.execute(receive).Unread) > 0 {
		t.Error("the receive reads in the background")
	}
}

// prefetchInRounds runs the prefetch of an entry, and returns the number of reads in its largest round.
func (s *coldShard) prefetchInRounds(commands ...wire.Request) (largest int) {
	for p, reads := s.PrefetchEntry(Stamp{Time: s.clock, Limits: s.Machine.limits}, commands); reads != nil; reads = p.Next(true) {
		s.offLoop(reads...)
		largest = max(largest, len(reads))
	}
	return largest
}

func TestPrefetchOfExpiryEndsWithTheBudget(t *testing.T) {
	s := &coldShard{workShard: newWorkShard(t, standardQueue, map[string]bool{}, func(*workShard) {})}
	s.must(s.setting(wire.AttrMessageRetentionPeriod, 60)) // this queue is due first, and uses up the budget
	s.q = s.dead
	s.arrive(coldBacklog)
	s.evict()
	s.must(&TickCommand{}) // sets meteredDueBatch
	s.clock += wire.MaxRetentionSeconds * second
	if s.prefetchInRounds(); s.background > maxStep {
		t.Errorf("the prefetch read %d messages for a budget of %d", s.background, meteredDueBatch)
	}
}

func TestPrefetchOfManyQueuesHasBoundedRounds(t *testing.T) {
	const queues = 1200
	s := &coldShard{workShard: newWorkShard(t, standardQueue, map[string]bool{}, func(*workShard) {})}
	for range queues {
		s.q = s.create(s.unique())
		s.send(1, s.plain)
	}
	s.evict()
	s.clock += wire.MaxRetentionSeconds * second
	if largest := s.prefetchInRounds(); largest > queues/2 || s.background < queues {
		t.Errorf("the prefetch read %d messages of %d queues, in rounds of up to %d reads", s.background, queues, largest)
	}
}

func TestRetentionThatExpiresNothingPrefetchesNoBacklog(t *testing.T) {
	s := &coldShard{workShard: newWorkShard(t, standardQueue, map[string]bool{}, func(*workShard) {})}
	s.evict()
	if s.entry(s.setting(wire.AttrMessageRetentionPeriod, 600)); s.background > 2 {
		t.Errorf("the prefetch read %d messages", s.background)
	}
}
