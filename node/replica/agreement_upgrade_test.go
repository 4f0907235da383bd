package replica

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// manualEnv is a stubEnv whose monotonic clock the test advances, and which records a failure instead of failing the test.
type manualEnv struct {
	stubEnv
	elapsed *time.Duration
	failed  *error
}

func (w manualEnv) Elapsed() time.Duration                 { return *w.elapsed }
func (w manualEnv) Fail(shard topology.ShardID, err error) { *w.failed = err }

// upgradeHarness reopens a single node on the same stores with different values of Config.Format, to simulate different binaries.
type upgradeHarness struct {
	t          *testing.T
	world      manualEnv
	log, state testStore
	replica    *Replica
}

func newUpgradeHarness(t *testing.T) *upgradeHarness {
	return &upgradeHarness{
		t: t, world: manualEnv{stubEnv: stubEnv{t}, elapsed: new(time.Hour), failed: new(error)},
		log: openTestStore(t, pebbledisk.Log), state: openTestStore(t, pebbledisk.State),
	}
}

func (u *upgradeHarness) open(format codec.Format) error {
	c := singleNodeConfig()
	c.Format = format
	w := u.world
	r, err := Open(c, Env{Clock: w, Network: w, Random: w, Host: w, Disk: disk.Disk{Log: u.log, State: u.state}})
	u.replica = r
	if err == nil {
		r.Advance()
	}
	return err
}

func (u *upgradeHarness) tick() {
	*u.world.elapsed += singleNodeConfig().Tick
	u.replica.Advance()
}

func (u *upgradeHarness) do(req wire.Request) {
	u.t.Helper()
	responded := false
	u.replica.Submit(&Call{Request: req, Done: func(res Result) {
		responded = true
		if res.Err != nil {
			u.t.Errorf("%s: %v", req.Action(), res.Err)
		}
	}})
	u.replica.Advance()
	if !responded {
		u.t.Fatalf("no response to %s", req.Action())
	}
}

func (u *upgradeHarness) send(body string) {
	u.t.Helper()
	u.do(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, NewMessage: wire.NewMessage{MessageBody: body}})
}

// formats returns the formats of the log's entries, in order.
func (u *upgradeHarness) formats() (list []codec.Format) {
	u.t.Helper()
	log := u.replica.log
	entries, err := log.Entries(log.Meta().Index+1, log.Last()+1, ^uint64(0))
	if err != nil {
		u.t.Fatal(err)
	}
	for _, e := range entries {
		if f := store.EntryFormat(e); f != 0 {
			list = append(list, f)
		}
	}
	return list
}

func (u *upgradeHarness) want(format codec.Format, entries ...codec.Format) {
	u.t.Helper()
	if got := u.replica.Status().Format; got != format {
		u.t.Errorf("the shard has format %d, want %d", got, format)
	}
	if got := u.formats(); fmt.Sprint(got) != fmt.Sprint(entries) {
		u.t.Errorf("the entries have formats %v, want %v", got, entries)
	}
}

func TestNewSingleNodeServerUpgradesBeforeItsFirstRequest(t *testing.T) {
	u := newUpgradeHarness(t)
	if err := u.open(codec.NewestFormat); err != nil {
		t.Fatal(err)
	}
	u.do(&wire.CreateQueueRequest{QueueName: "q"})
	u.want(codec.NewestFormat, codec.NewestFormat, codec.NewestFormat)
}

func TestUpgradeIsPermanent(t *testing.T) {
	u := newUpgradeHarness(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(u.open(codec.ServedFormat))
	u.do(&wire.CreateQueueRequest{QueueName: "q"})
	u.tick()
	const served = codec.ServedFormat
	u.want(served, served, served)

	must(u.open(codec.NextFormat))
	u.send("in the new format")
	u.tick()
	u.want(codec.NextFormat, served, served, codec.NextFormat, codec.NextFormat)

	before, err := u.replica.StateHash()
	must(err)
	for range 2 {
		err := u.open(codec.ServedFormat)
		if !errors.Is(err, codec.ErrNewerFormat) || errors.Is(err, disk.ErrCorrupt) {
			t.Errorf("Open with an old binary returned %v, want ErrNewerFormat", err)
		}
	}
	must(u.open(codec.NextFormat))
	if after, err := u.replica.StateHash(); err != nil || after != before {
		t.Errorf("state hash = %x, %v; want %x", after, err, before)
	}
	u.want(codec.NextFormat, served, served, codec.NextFormat, codec.NextFormat)
	if *u.world.failed != nil {
		t.Error(*u.world.failed)
	}
}

// After a crash, the state may predate an upgrade that is already in the log.
func TestUpgradeInLogRejectsOldBinary(t *testing.T) {
	u := newUpgradeHarness(t)
	if err := u.open(codec.NextFormat); err != nil {
		t.Fatal(err)
	}
	u.tick()
	u.want(codec.NextFormat, codec.NextFormat)
	u.state = openTestStore(t, pebbledisk.State)
	if err := u.open(codec.ServedFormat); !errors.Is(err, codec.ErrNewerFormat) || errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("Open with an old binary returned %v, want ErrNewerFormat", err)
	}
	if err := u.open(codec.NextFormat); err != nil {
		t.Fatal(err)
	}
	u.want(codec.NextFormat, codec.NextFormat)
}

// apply applies a synthetic entry at the replica's next index.
func (u *upgradeHarness) apply(h store.EntryHeader, commands ...wire.Request) {
	h.Proposer, h.Boot, h.Seq, h.Count = 2, 1, 1, len(commands)
	h.Stamp = queue.Stamp{Time: 1, Limits: queue.DefaultLimits()}
	data := codec.Append(nil, &h)
	for _, c := range commands {
		data = codec.AppendBytes(data, queue.AppendCommand(nil, c))
	}
	r := u.replica
	r.apply([]*raftpb.Entry{{
		Index: new(r.applied.Index + 1), Term: new(r.applied.Term), Data: data, Type: new(raftpb.EntryNormal),
	}})
}

func TestNewerEntryStopsReplica(t *testing.T) {
	for _, test := range []struct {
		name      string
		supported codec.Format
		commands  []wire.Request
		newer     bool
	}{
		{"upgrade to an unsupported format", codec.ServedFormat, nil, true},
		{"commands in an unsupported format", codec.ServedFormat, []wire.Request{&queue.TickCommand{}}, true},
		{"commands before the upgrade", codec.NextFormat, []wire.Request{&queue.TickCommand{}}, false},
	} {
		u := newUpgradeHarness(t)
		if err := u.open(codec.ServedFormat); err != nil {
			t.Fatal(err)
		}
		u.replica.cfg.Format = test.supported // only now, or the leader would have upgraded the shard
		u.apply(store.EntryHeader{Format: codec.NextFormat}, test.commands...)
		err := *u.world.failed
		if err == nil || errors.Is(err, codec.ErrNewerFormat) != test.newer || errors.Is(err, disk.ErrCorrupt) == test.newer {
			t.Errorf("%s: the replica failed with %v", test.name, err)
		}
	}
}

func TestEntryFormat(t *testing.T) {
	for _, test := range []struct {
		kind raftpb.EntryType
		data string
		want codec.Format
	}{
		{raftpb.EntryNormal, "", 0},
		{raftpb.EntryNormal, "\x02\x01", codec.Format2},
		{raftpb.EntryConfChangeV2, "\x12\x04", 0},
	} {
		if got := store.EntryFormat(&raftpb.Entry{Type: &test.kind, Data: []byte(test.data)}); got != test.want {
			t.Errorf("%v %q: format %d, want %d", test.kind, test.data, got, test.want)
		}
	}
}

func TestControlGroupUpgradesWithQuorum(t *testing.T) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.Shard, c.Peers = topology.ControlShard, []topology.NodeID{1, 2, 3, 4, 5} })
	w.run(time.Second)
	w.do(w.leader(), &queue.PutNodesCommand{Nodes: queue.Nodes{Version: 1, Document: "{}"}})
}

func TestUpgradeProceedsUnderSustainedLoad(t *testing.T) {
	w := newConfiguredWorld(t, 3, func(c *Config) {
		if c.Node == 3 {
			c.Format = codec.ServedFormat
		}
	})
	leader := w.leader()
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"})
	w.reconfigure(3, func(c *Config) { c.Format = codec.NewestFormat })
	for range 100 {
		submit(leader, sendTo("q", "m"))
		w.round()
		w.now += leader.cfg.Tick / 4
	}
	if got := leader.Status().Format; got != codec.NewestFormat {
		t.Errorf("the shard has format %d after 25 ticks", got)
	}
}
