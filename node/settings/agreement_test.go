package settings

import (
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/node/codec/codectest"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
)

// right and wrong differ in every setting.
var (
	right = Settings{
		Account: "000000000000", Region: "us-east-1", Access: Enforced, PurgeWindow: time.Minute, DeletedQueueWindow: time.Minute,
		ReplaceAfter: time.Hour, QueueFile: "1", Profiles: []string{"shop:1"}, Keys: []string{"a", "b"}, ActiveKey: "a", DedupKey: "a",
		SourceAddress: OfClient,
	}
	wrong = Settings{
		Account: "111111111111", Region: "eu-west-1", Access: Unsigned, TrustForwarded: true, AutoCreateQueues: true, MaxQueueBytes: 1,
		LeaderZones: []string{"far"}, QueueFile: "2", Profiles: []string{"old:1", "shop:2"}, Keys: []string{"x"}, ActiveKey: "x", DedupKey: "x",
		SourceAddress: OfProxy, EncryptedDisks: true,
	}
)

// testCluster is at least three nodes on a manual clock.
type testCluster struct {
	goroutine.Runtime
	t        *testing.T
	now      time.Duration
	up       map[topology.NodeID]*Agreement
	disks    map[topology.NodeID]disk.Store
	inFlight []func()
	asks     int
	nodes    []topology.NodeID
	files    map[topology.NodeID][]Profile // they replace the profiles of a node's settings
}

func (c *testCluster) Elapsed() time.Duration { return c.now }

func startCluster(t *testing.T, own ...Settings) *testCluster {
	c := &testCluster{t: t, up: map[topology.NodeID]*Agreement{}, disks: map[topology.NodeID]disk.Store{}}
	for i := range max(3, len(own)) {
		c.nodes = append(c.nodes, topology.NodeID(i+1))
	}
	for i, s := range own {
		c.restart(topology.NodeID(i+1), s)
	}
	return c
}

func (c *testCluster) restart(id topology.NodeID, own Settings) {
	if c.disks[id] == nil {
		c.disks[id] = memdisk.Open(func(func()) {}).Log
	}
	a := New(own, c, slog.New(slog.DiscardHandler))
	if file, ok := c.files[id]; ok {
		a.Configure(func(own *Local) { own.SetProfiles(file) })
	}
	err := a.Open(Config{
		Self: id, Log: c.disks[id], Wake: func() {},
		Nodes: func() (all, reached []topology.NodeID) {
			return c.nodes, slices.DeleteFunc(slices.Sorted(maps.Keys(c.up)), func(p topology.NodeID) bool { return p == id })
		},
		Ask: func(to topology.NodeID, round uint64, m Message) {
			c.asks, c.inFlight = c.asks+1, append(c.inFlight, func() { a.Receive(to, round, c.up[to].Respond(m)) })
		},
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.up[id] = a
	c.run()
}

func (c *testCluster) run() {
	c.now += time.Minute
	for _, id := range slices.Sorted(maps.Keys(c.up)) {
		c.up[id].Poll(false)
	}
	for ; len(c.inFlight) > 0; c.inFlight = c.inFlight[1:] {
		c.inFlight[0]()
	}
}

func (c *testCluster) want(want Settings) {
	c.t.Helper()
	for id, a := range c.up {
		if v := a.View(); !v.Confirmed || !reflect.DeepEqual(v.Settings, want) {
			c.t.Errorf("node %d runs with %+v (confirmed: %t), want %+v", id, v.Settings, v.Confirmed, want)
		}
	}
}

func TestMisconfiguredNodeIsOutvotedOnAllSettingsWithPeerDown(t *testing.T) {
	c := startCluster(t, right, right, right)
	clear(c.up)
	c.restart(3, wrong)
	c.restart(1, right)
	c.want(right)
	if got := c.up[3].View().Mismatches(); len(got) != reflect.TypeFor[Settings]().NumField() {
		t.Errorf("got the mismatches %q, want one for each field of Settings", got)
	}
}

func TestInitialAgreementWaitsForTiebreakerNode(t *testing.T) {
	c := startCluster(t, wrong, right)
	if v := c.up[1].View(); v.Confirmed || v.EntryAccess() != Enforced {
		t.Errorf("a node serves with %+v", v)
	}
	c.restart(3, right)
	c.want(right)
}

func TestInitialAgreementWaitsForACorrectionIfAllVotesTie(t *testing.T) {
	c := startCluster(t, wrong, wrong, right, right)
	for id, a := range c.up {
		if err := a.View().Unconfirmed(); err == nil || !strings.Contains(err.Error(), "--access") {
			t.Errorf("node %d: got %v, want an error that names --access", id, err)
		}
	}
	c.restart(1, right)
	c.want(right)
}

func TestSettingWithoutAMajorityStaysLocal(t *testing.T) {
	own := []Settings{right, right, right}
	own[1].PurgeWindow, own[2].PurgeWindow = 1, 2
	for id, a := range startCluster(t, own...).up {
		if v := a.View(); !v.Confirmed || v.PurgeWindow != own[id-1].PurgeWindow {
			t.Errorf("node %d runs with %+v", id, v)
		}
	}
}

func TestSettingsNeedMajorityAndNamespaceNeedsUnanimity(t *testing.T) {
	changed := wrong
	changed.Keys = []string{right.ActiveKey, wrong.ActiveKey}
	c, halfway := startCluster(t, right, right, right), changed
	halfway.Account, halfway.Region = right.Account, right.Region
	for i, want := range []Settings{right, halfway, changed} {
		c.restart(topology.NodeID(i+1), changed)
		c.want(want)
	}
}

func TestNodeThatMissedAChangeWaitsForAPeer(t *testing.T) {
	open := right
	open.Access = Unsigned
	c := startCluster(t, open, open, open)
	clear(c.up)
	c.restart(1, right)
	c.restart(2, right)
	clear(c.up)
	if c.restart(3, open); c.up[3].Await(t.Context()) == nil {
		t.Error("the node serves with its stale record")
	}
	c.restart(1, right)
	c.want(right)
}

func TestKeyRotationKeepsActiveKeyAvailableOnAllNodes(t *testing.T) {
	c, next := startCluster(t, right, right, right), right
	next.Keys, next.ActiveKey = []string{"a", "b", "c"}, "b"
	for id := range topology.NodeID(3) {
		c.up[id+1].Configure(func(own *Local) { own.Settings = next })
		c.run()
		for _, a := range c.up {
			if err := a.View().MissingKey(); err != nil {
				t.Error(err)
			}
		}
	}
	c.want(next)
}

func TestQueueFileIsAgreedOnlyWhileAMajorityHasIt(t *testing.T) {
	none := right
	none.QueueFile = ""
	c := startCluster(t, right, none, none)
	for _, own := range []Settings{none, right, none} {
		c.restart(2, own)
		if got := c.up[1].View().IsQueueFileAgreed(); got != (own.QueueFile != "") {
			t.Errorf("got %t while the second node has the file %q", got, own.QueueFile)
		}
	}
}

func TestIdleClusterSendsNothing(t *testing.T) {
	c := startCluster(t, right, right, wrong)
	c.asks = 0
	if c.run(); c.asks > 0 {
		t.Errorf("the nodes sent %d requests", c.asks)
	}
}

func TestPeerMajorityCannotDisableLocalAccessEnforcement(t *testing.T) {
	if got := startCluster(t, right, wrong, wrong).up[1].View().EntryAccess(); got != Enforced {
		t.Errorf("the node runs with --access %v", got)
	}
}

func TestMismatchesNameProfilesWithoutTheirHashes(t *testing.T) {
	all := withProfiles("AKIA0001:x", "AKIA0002:x")
	a := startCluster(t, all, all, withProfiles("AKIA0001:y")).up[3]
	a.Configure(func(own *Local) { own.ProfileNames = map[string]string{"AKIA0001:y": "shop"} })
	const want = "--credentials differs from the cluster in profile shop (access key ...0001), and lacks a profile (access key ...0002)"
	if got := strings.Join(a.View().Mismatches(), "; "); got != want {
		t.Error(got)
	}
}

func TestTieBlocksOnlyOnSafetyCriticalSettingsAndReportsFlag(t *testing.T) {
	harmless := []string{"auto-create-queues", "deleted-queue-window", "purge-window", "replace-after", "queues", "encrypted-disks"}
	for name, value := range wrong.values() {
		if value == present { // the elements of a set cannot tie
			continue
		}
		flag, _, _ := strings.Cut(name, ":")
		a := startCluster(t, right, right.with(Values{name: value})).up[1]
		err, reported := a.Await(t.Context()), strings.Join(a.View().Mismatches(), "; ")
		if (err == nil) != slices.Contains(harmless, flag) ||
			(err != nil && (!strings.Contains(err.Text, "--"+flag) || !strings.Contains(reported, "--"+flag))) {
			t.Errorf("%s: got the error %v and the mismatches %q", name, err, reported)
		}
	}
}

// releasedValues returns the settings that release 0.7.0 knows.
func releasedValues() Values {
	v := right.values()
	delete(v, "leader-zone")
	delete(v, "trust-forwarded:source address")
	delete(v, "encrypted-disks")
	return v
}

var examples = []codectest.Example{codectest.Record("settings", &Record{7, releasedValues()}, func() codec.Record { return &Record{} })}

func TestRecordMatchesItsGoldenFile(t *testing.T) { codectest.Check(t, examples) }

func FuzzRecord(f *testing.F) { codectest.Fuzz(f, examples) }

// restartMinority returns a cluster of five in which only nodes 4 and 5 run. They were down while the others changed --access.
func restartMinority(t *testing.T, from, to Access) *testCluster {
	old, next := right, right
	old.Access, next.Access = from, to
	c := startCluster(t, old, old, old, old, old)
	clear(c.up)
	for _, id := range c.nodes[:3] {
		c.restart(id, next)
	}
	clear(c.up)
	c.restart(4, old)
	c.restart(5, old)
	return c
}

func TestStaleMinorityEnforcesPolicies(t *testing.T) {
	for _, old := range []Access{Signed, Audited} {
		if v := restartMinority(t, old, Enforced).up[4].View(); !v.Confirmed || v.EntryAccess() != Enforced {
			t.Errorf("node 4 serves with --access %v (confirmed: %t)", v.EntryAccess(), v.Confirmed)
		}
	}
}

func TestStaleMinorityChangesNoQueueByItsFile(t *testing.T) {
	if v := restartMinority(t, Enforced, Enforced).up[4].View(); v.MayApplyQueueFile(true) || !v.MayApplyQueueFile(false) {
		t.Errorf("node 4 may change queues: %t; it may create them: %t", v.MayApplyQueueFile(true), v.MayApplyQueueFile(false))
	}
}

func TestSurvivorsReturnToTheirAccessModeAfterRecovery(t *testing.T) {
	c := restartMinority(t, Audited, Audited)
	c.nodes = c.nodes[3:]
	if c.run(); c.up[4].View().EntryAccess() != Audited {
		t.Errorf("node 4 serves with --access %v", c.up[4].View().EntryAccess())
	}
}

func TestSurvivorsWithoutAuthenticationKeepServing(t *testing.T) {
	if v := restartMinority(t, Unsigned, Unsigned).up[4].View(); !v.Confirmed || v.EntryAccess() != Unsigned {
		t.Errorf("node 4 serves with --access %v (confirmed: %t)", v.EntryAccess(), v.Confirmed)
	}
}

func TestLeaderZonesAreNeverLocal(t *testing.T) {
	own := []Settings{right, right, right}
	for i, zone := range []string{"a", "b", "c"} {
		own[i].LeaderZones = []string{zone}
	}
	startCluster(t, own...).want(right)
}

func TestMismatchShowsLeaderZonesAsTheyAreTyped(t *testing.T) {
	zoned := right
	zoned.LeaderZones = []string{"east-1", "east-2"}

	const want = "--leader-zone is none, but the cluster uses east-1,east-2"
	if got := strings.Join(startCluster(t, zoned, zoned, right).up[3].View().Mismatches(), "; "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNodeAbstainsOnASetThatItDoesNotReport(t *testing.T) {
	zoned := right
	zoned.LeaderZones = []string{"a"}
	agreed := Record{1, zoned.values()}

	next := agreed.tally([]Values{zoned.values(), releasedValues(), releasedValues()}, 3, nil)
	if got := next.Values.elements("leader-zone"); !slices.Equal(got, zoned.LeaderZones) {
		t.Errorf("the leader zones are %q, want %q", got, zoned.LeaderZones)
	}
}
