package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/node/codec"
	"sqsd/node/control/health"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// examineCopies returns the only finding for 2,000 topics whose subscriptions are in order now, as it is displayed.
func examineCopies(t *testing.T, f *Facts, counts queue.Copies) string {
	t.Helper()
	for i := range 2000 {
		f.TopicList = append(f.TopicList, copies.Rules{}.Describe(queue.TopicStatus{
			Name: fmt.Sprint("t", i), FanOut: queue.FanOut{Dropped: counts.Dropped},
			Subscriptions: []queue.SubscriptionStatus{{Queue: "jobs", DeadLetterQueue: "dead", Copies: counts}},
		}, func(string) (*queue.Status, bool) { return &queue.Status{}, false }))
	}
	found := Examine(f)
	if len(found) != 1 {
		t.Fatalf("%d findings", len(found))
	}
	shown := fmt.Sprint(found[0].Shown(), found[0].Advice)
	if len(shown) > 1200 {
		t.Errorf("the finding has %d bytes", len(shown))
	}
	return shown
}

func TestOnlyARecentDropIsAttributedToItsSubscription(t *testing.T) {
	for age, want := range map[time.Duration]string{
		time.Minute:           "topic t0: 2 copies for jobs in total, most recently because queue jobs did not exist; this has been corrected",
		2 * health.RecentDrop: "[shard 3 (topic t",
	} {
		f := well()
		f.Health = &health.Verdict{Problems: []health.Problem{{Kind: health.DroppedCopies, Shards: []topology.ShardID{3}}}}
		counts := queue.Copies{Dropped: 2, DropCause: queue.NoQueue, DroppedAt: wire.Time(time.Now().Add(-age).UnixMilli())}
		if got := examineCopies(t, f, counts); !strings.Contains(got, want) {
			t.Errorf("after %v: %s", age, got)
		}
	}
}

func TestSubscriptionsDeadLettersAreReportedWithTheirCause(t *testing.T) {
	f := well()
	f.QueueList[0].DeadLetterQueue, f.QueueList[1].Visible, f.Idle["dead"] = "", 1, true
	got := examineCopies(t, f, queue.Copies{DeadLettered: 1, Refusal: queue.Full})
	if !strings.Contains(got, "dead: 1 message (topic t0: queue jobs was at its size limit") || !strings.Contains(got, "sqsd queue redrive") {
		t.Error(got)
	}
}

func TestFullSubscriberIsSaidToLoseCopiesOnlyInAFormatThatDropsThem(t *testing.T) {
	for format, want := range map[codec.Format]string{codec.FormatKeptOverflow - 1: "is lost", codec.FormatKeptOverflow: "queue redrive"} {
		f := well()
		f.TopicList[0].Format = format
		f.TopicList[0].Subscriptions[0].Problems = []copies.Problem{{Cause: queue.Full, When: copies.Always}}
		if found := Examine(f); len(found) != 1 || !strings.Contains(found[0].Advice, want) {
			t.Errorf("format %d: %v", format, found)
		}
	}
}
