package doctor

import (
	"slices"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
)

func TestEachRedriveCycleIsNamedOnce(t *testing.T) {
	f := &Facts{}
	for _, policy := range [][2]string{{"a", "b"}, {"b", "c"}, {"c", "b"}, {"d", "c"}, {"e", "f"}, {"f", ""}, {"self", "self"}} {
		var q admin.Queue
		q.Name, q.DeadLetterQueue = policy[0], policy[1]
		f.QueueList = append(f.QueueList, q)
	}
	if got, want := redriveCycles(f), []string{"b -> c -> b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShortRetentionOfADeadLetterQueueIsANotice(t *testing.T) {
	found := Examine(&Facts{QueueList: []admin.Queue{
		{Name: "dead", Retention: 60},
		{Name: "dead.fifo", Retention: 60},
		{Name: "equal", Retention: 60, DeadLetterQueue: "dead"},
		{Name: "longer", Retention: 120, DeadLetterQueue: "dead"},
		{Name: "longer.fifo", Retention: 120, DeadLetterQueue: "dead.fifo"},
		{Name: "orphan", Retention: 120, DeadLetterQueue: "unlisted"},
	}})
	want := []string{"queue dead: 1m0s, but longer has 2m0s", "queue dead.fifo: 1m0s, but longer.fifo has 2m0s"}
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.Notice && slices.Equal(f.Where, want) }) {
		t.Errorf("got %+v, want a notice of %q", found, want)
	}
}

func TestQueueThatGetsCopiesAboveItsMaximumSizeIsANotice(t *testing.T) {
	small := copies.Subscription{ExceededSize: 1024}
	small.Queue = "small"
	found := Examine(&Facts{TopicList: []copies.Topic{{Name: "news", MaximumSize: 4096, Subscriptions: []copies.Subscription{small, {}}}}})
	want := []string{"topic news: queue small: 1024 bytes, but the topic allows 4096"}
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.Notice && slices.Equal(f.Where, want) }) {
		t.Errorf("got %+v, want a notice of %q", found, want)
	}
}

func TestSoleBootstrapMemberIsANoticeOnceItHasPeers(t *testing.T) {
	f := well()
	f.Nodes[0].Report.BootstrapsAlone = true
	if found := Examine(f); len(found) != 1 || !found[0].Notice || !strings.Contains(found[0].Advice, "--join") {
		t.Errorf("with peers: got %+v, want a notice that names --join", found)
	}

	f.Nodes = f.Nodes[:1]
	if found := soleBootstrapMembers(f); len(found) > 0 {
		t.Errorf("without peers: got %q", found)
	}
}

// Its messages are ordinary work, which nobody should be advised to purge.
func TestQueueIsNotItsOwnDeadLetterQueue(t *testing.T) {
	found := Examine(&Facts{
		QueueList: []admin.Queue{{Name: "jobs", DeadLetterQueue: "jobs", Visible: 1, Retention: 60}}, Idle: map[string]bool{"jobs": true},
	})
	if len(found) != 1 || found[0].Advice != "start consumers" {
		t.Errorf("got %+v, want only the advice to start consumers", found)
	}
}

func TestOnlyARecentEvictionIsANotice(t *testing.T) {
	found := Examine(&Facts{QueueList: []admin.Queue{
		{Name: "never", Kept: admin.Kept{Messages: 5}},
		{Name: "past", Kept: admin.Kept{Evicted: 7, EvictedAge: evictionNoticeTime.Seconds()}},
		{Name: "recent", Kept: admin.Kept{Evicted: 7, EvictedAge: 60}},
	}})
	want := []string{"recent: 7 so far, the latest 1m0s ago"}
	if !slices.ContainsFunc(found, func(f Finding) bool { return f.Notice && slices.Equal(f.Where, want) }) {
		t.Errorf("got %+v, want a notice of %q", found, want)
	}
}
