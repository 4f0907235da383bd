package triage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsd/wire"
)

// fakeKeeper serves peeks of kept messages and undeletes. Its nth message was deleted n milliseconds after testNow.
type fakeKeeper struct {
	mu       sync.Mutex
	kept     []wire.PeekedMessage
	deletes  int
	restored []string // bodies
	failsAt  string   // the body whose request fails once
}

func deletedAt(n int) time.Time { return testNow.Add(time.Duration(n) * time.Millisecond) }

func (q *fakeKeeper) keep(body, user string) *wire.PeekedMessage {
	q.deletes++
	at := strconv.FormatInt(deletedAt(q.deletes).UnixMilli(), 10)
	q.kept = append(q.kept, wire.PeekedMessage{Position: uint64(q.deletes) * 256, State: wire.Deleted, Message: wire.Message{
		MessageID: idOf(q.deletes), Body: body, Attributes: wire.Pairs{
			{Name: "SentTimestamp", Value: at}, {Name: wire.AttrDeletedAt, Value: at}, {Name: wire.AttrDeletedBy, Value: user},
		},
	}})
	return &q.kept[len(q.kept)-1]
}

func keeperOf(orders int) *fakeKeeper {
	q := &fakeKeeper{}
	for i := range orders {
		q.keep(fmt.Sprint("order ", i+1), "buggy")
	}
	return q
}

func (q *fakeKeeper) do(req wire.Request) (wire.Response, *wire.Error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := wire.Validate(req); err != nil {
		return nil, err
	}

	if peek, ok := req.(*wire.PeekRequest); ok {
		all := slices.DeleteFunc(slices.Clone(q.kept), func(m wire.PeekedMessage) bool {
			at := wire.Time(timeIn(&m.Message, wire.AttrDeletedAt).UnixMilli())
			return m.Position <= peek.After || at < peek.Since || at >= cmp.Or(peek.Until, wire.Forever)
		})
		end := min(len(all), int(peek.MaxResults.Value))
		return &wire.PeekResponse{Messages: all[:end], More: end < len(all)}, nil
	}

	resp := &wire.BatchResponse{}
	for _, ref := range req.(*wire.UndeleteRequest).Messages {
		i := slices.IndexFunc(q.kept, func(m wire.PeekedMessage) bool { return m.Position == ref.Position })
		switch body := q.kept[i].Message.Body; body {
		case q.failsAt:
			q.failsAt = ""
			return nil, wire.Errorf(wire.InternalFailure, "no leader")
		case "refused":
			resp.Failed = append(resp.Failed, wire.BatchResultError{ID: ref.ID, Message: "too old"})
		default:
			q.restored = append(q.restored, body)
			q.kept = slices.Delete(q.kept, i, i+1)
			resp.Successful = append(resp.Successful, wire.BatchResultEntry{ID: ref.ID})
		}
	}
	return resp, nil
}

func (q *fakeKeeper) preview(t *testing.T, query KeptQuery) *Preview {
	t.Helper()
	p, err := Do(q.do).PreviewUndelete(Keeper{Name: "orders"}, query, testNow, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// undelete takes the shortest steps.
func (q *fakeKeeper) undelete(s KeptSelection) (total Progress, steps int, err *wire.Error) {
	for total.Rest = &s; total.Rest != nil && err == nil; steps++ {
		var step Progress
		step, err = Do(q.do).Undelete("orders", *total.Rest, time.Time{})
		total.Add(step)
	}
	return total, steps, err
}

func TestPreviewIncludesBothEndsOfItsPeriod(t *testing.T) {
	q := keeperOf(300)
	q.keep("order", "good")
	q.keep("order", "good")
	p := q.preview(t, KeptQuery{Period: Period{deletedAt(51), deletedAt(301)}})
	want := []Deletes{{Deleter{User: "buggy"}, 250}, {Deleter{User: "good"}, 1}}
	if p.Count != 251 || !p.First.Equal(deletedAt(51)) || !p.Last.Equal(deletedAt(301)) || !slices.Equal(p.Deleters, want) {
		t.Errorf("got %+v", p)
	}
}

func TestPreviewHasBoundedSize(t *testing.T) {
	q := &fakeKeeper{}
	for i := range 50 {
		q.keep("order", fmt.Sprint("session ", i))
	}
	p := q.preview(t, KeptQuery{Find: "order"})
	if len(p.Examples) != maxExamples || len(p.Deleters) != maxShownDeleters || p.ByOthers != 50-maxShownDeleters {
		t.Errorf("got %+v", p)
	}
}

func TestPreviewCautionsFitTheQueue(t *testing.T) {
	queue := Keeper{"orders.fifo", wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: "60"}}}
	p, _ := Do(keeperOf(5).do).PreviewUndelete(queue, KeptQuery{Find: "order"}, deletedAt(2).Add(time.Minute), time.Time{})
	for _, want := range []string{"expires at 2027-01-08T14:01:00Z", "remembers the IDs", "1m has ended for 2 messages", "must be paused"} {
		if !strings.Contains(strings.Join(p.Cautions, "\n"), want) {
			t.Errorf("%q lacks %q", p.Cautions, want)
		}
	}
}

func TestPreviewNamesAnEvictionEvenWithoutAMatch(t *testing.T) {
	do := Do(func(wire.Request) (wire.Response, *wire.Error) {
		return &wire.PeekResponse{EvictedThrough: wire.Time(testNow.UnixMilli())}, nil
	})
	p, err := do.PreviewUndelete(Keeper{Name: "q"}, KeptQuery{Find: "order"}, testNow, time.Time{})
	if err != nil || len(p.Cautions) != 1 || !strings.Contains(p.Cautions[0], FormatTime(testNow)+" were erased early") {
		t.Errorf("got %+v, %v", p, err)
	}
}

func TestPreviewReportsMissingIDs(t *testing.T) {
	if p := keeperOf(3).preview(t, KeptQuery{IDs: []string{idOf(2), idOf(9)}}); p.Count != 1 || !slices.Equal(p.Missing, []string{idOf(9)}) {
		t.Errorf("got %+v", p)
	}
}

func TestPreviewRejectsWhatItCannotSelect(t *testing.T) {
	q := keeperOf(1)
	q.keep("no key", "buggy").Undecryptable = true
	for want, query := range map[string]KeptQuery{"Select the messages": {Find: " "}, "cannot be decrypted": {Find: "order"}} {
		_, err := Do(q.do).PreviewUndelete(Keeper{Name: "orders"}, query, testNow, time.Time{})
		if err == nil || !strings.Contains(err.Text, want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestUndeleteRestoresOnlyPreviewedMessages(t *testing.T) {
	q := keeperOf(250)
	p := q.preview(t, KeptQuery{Find: "order 2"}) // 2, 20 to 29, and 200 to 250
	q.keep("order 2 again", "good")

	done, steps, err := q.undelete(p.Selection)
	if err != nil || p.Count != 62 || done.Restored != 62 || steps != 3 || slices.Contains(q.restored, "order 2 again") {
		t.Errorf("previewed %d, and restored %q in %d steps; error %v", p.Count, q.restored, steps, err)
	}
}

func TestInterruptedUndeleteCanBeRepeated(t *testing.T) {
	q := keeperOf(250)
	q.failsAt = "order 151"
	p := q.preview(t, KeptQuery{Find: "order"})
	first, _, err := q.undelete(p.Selection)
	if err == nil || first.Restored != 190 {
		t.Fatalf("got %+v, error %v", first, err)
	}

	q.keep("order 1", "good") // a consumer has processed it meanwhile
	second, _, err := q.undelete(p.Selection)
	if err != nil || second.Restored != 60 || len(slices.Compact(slices.Sorted(slices.Values(q.restored)))) != 250 {
		t.Errorf("got %+v and %d messages in all, error %v", second, len(q.restored), err)
	}
}

func TestUndeleteCountsRefusedAndGoneMessages(t *testing.T) {
	q := keeperOf(3)
	q.keep("refused", "buggy")
	p := q.preview(t, KeptQuery{Period: Period{Until: deletedAt(4)}})
	q.kept = q.kept[1:]

	done, _, err := q.undelete(p.Selection)
	if err != nil || done.Restored != 2 || done.Gone(p.Count) != 1 || !maps.Equal(done.Refused, map[string]int{"too old": 1}) {
		t.Errorf("got %+v, error %v", done, err)
	}
}
