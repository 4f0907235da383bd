package chaos_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/testserver"
	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/wire"
)

// world is a server that misbehaves, with a queue that had two messages.
type world struct {
	*testing.T
	queue  string
	server *testserver.Server
}

func start(t *testing.T, queue string, plan string) *world {
	t.Helper()
	s, err := testserver.Start(testserver.Config{Account: wire.DefaultAccount, Region: "us-east-1", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	w := &world{t, queue, s}
	create := &wire.CreateQueueRequest{QueueName: queue}
	if wire.IsFIFO(queue) {
		create.Attributes = wire.Pairs{{Name: wire.AttrContentBasedDedup, Value: "true"}, {Name: wire.AttrFIFOQueue, Value: "true"}}
	}
	w.do(create)
	for _, body := range []string{"a", "b"} {
		w.do(&wire.SendMessageRequest{QueueRef: w.ref(), NewMessage: wire.NewMessage{MessageBody: body, MessageGroupID: "g"}})
	}
	p, err := chaos.Parse(plan)
	if err != nil {
		t.Fatal(err)
	}
	s.Faults().Start(*p)
	return w
}

func (w *world) ref() wire.QueueRef { return wire.QueueRef{Name: w.queue} }

func (w *world) do(req wire.Request) wire.Response {
	w.Helper()
	resp, err := w.server.Do(w.Context(), req)
	if err != nil {
		w.Fatal(err)
	}
	return resp
}

func (w *world) receive(most int32) []wire.Message {
	w.Helper()
	return w.do(&wire.ReceiveMessageRequest{QueueRef: w.ref(), MaxNumberOfMessages: wire.Int(most)}).(*wire.ReceiveMessageResponse).Messages
}

func (w *world) want(got []wire.Message, bodies string) {
	w.Helper()
	var all []string
	for _, m := range got {
		all = append(all, m.Body)
	}
	if text := strings.Join(all, " "); text != bodies {
		w.Fatalf("received %q, want %q", text, bodies)
	}
}

func (w *world) delete(m wire.Message) {
	w.Helper()
	w.do(&wire.DeleteMessageRequest{QueueRef: w.ref(), ReceiptHandle: m.ReceiptHandle})
}

func TestChaosDeliversMessageTwice(t *testing.T) {
	w := start(t, "q", "1,twice=1")
	w.want(w.receive(10), "a b")
	w.want(w.receive(10), "a")
	w.want(w.receive(10), "")
}

func TestChaosRedeliversDeletedMessageOnce(t *testing.T) {
	w := start(t, "q", "1,undeleted=1")
	for _, m := range w.receive(10) {
		w.delete(m)
	}
	again := w.receive(10)
	if len(again) != 2 {
		t.Fatalf("%d messages came again, want 2", len(again))
	}
	batch := &wire.DeleteMessageBatchRequest{QueueRef: w.ref()}
	for i, m := range again {
		batch.Entries = append(batch.Entries, wire.DeleteMessageBatchEntry{ID: fmt.Sprint(i), ReceiptHandle: m.ReceiptHandle})
	}
	w.do(batch)
	if left, err := w.server.Messages(t.Context(), "q"); err != nil || len(left) > 0 {
		t.Errorf("messages that were deleted twice are still there: %v, %v", left, err)
	}
}

func TestDeleteBatchResultsKeepRequestOrder(t *testing.T) {
	for seed := range 20 {
		w := start(t, "q", fmt.Sprintf("%d,undeleted=0.5,partial=0.2", seed))
		batch := &wire.DeleteMessageBatchRequest{QueueRef: w.ref()}
		for i, m := range w.receive(10) {
			batch.Entries = append(batch.Entries, wire.DeleteMessageBatchEntry{ID: fmt.Sprint(i), ReceiptHandle: m.ReceiptHandle})
		}
		got := w.do(batch).(*wire.BatchResponse)
		if n := len(got.Successful); n+len(got.Failed) != 2 || (n == 2 && got.Successful[0].ID != "0") {
			t.Errorf("seed %d: the answer is %+v", seed, got)
		}
	}
}

func TestChaosReordersMessages(t *testing.T) {
	w := start(t, "q", "1,reordered=1")
	w.want(w.receive(1), "b")
	w.want(w.receive(1), "a")
	w.want(w.receive(1), "")
}

func TestPurgeDiscardsReorderedMessage(t *testing.T) {
	w := start(t, "q", "1,reordered=1")
	w.want(w.receive(1), "b")
	if err := w.server.Purge(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.want(w.receive(1), "")
}

func TestChaosReturnsEmptyShortPolls(t *testing.T) {
	w := start(t, "q", "1,empty=1")
	w.want(w.receive(10), "")
	long := &wire.ReceiveMessageRequest{QueueRef: w.ref(), WaitTimeSeconds: wire.Int(1)}
	w.want(w.do(long).(*wire.ReceiveMessageResponse).Messages, "a")
}

func TestMessagesAreRedeliveredAfterLostReceiveResponse(t *testing.T) {
	for _, queue := range []string{"q", "q.fifo"} {
		w := start(t, queue, "1,lost=1")
		receive := &wire.ReceiveMessageRequest{QueueRef: w.ref(), MaxNumberOfMessages: wire.Int(10)}
		if resp, err := w.server.Do(t.Context(), receive); err == nil {
			t.Fatalf("%s: the answer %v is not lost", queue, resp)
		}
		w.want(w.receive(10), "")
		if err := w.server.Advance(30e9); err != nil {
			t.Fatal(err)
		}
		w.want(w.receive(10), "a b")
	}
}

func TestChaosRejectsCallsAsUnavailableOrThrottled(t *testing.T) {
	for plan, want := range map[string]wire.Code{"1,unavailable=1": wire.ServiceUnavailable, "1,throttled=1": wire.RequestThrottled} {
		w := start(t, "q", plan)
		for _, req := range []wire.Request{
			&wire.SendMessageRequest{QueueRef: w.ref(), NewMessage: wire.NewMessage{MessageBody: "c"}},
			&wire.ReceiveMessageRequest{QueueRef: w.ref()}, &wire.GetQueueAttributesRequest{QueueRef: w.ref()},
		} {
			if _, err := w.server.Do(t.Context(), req); err == nil || err.Code != want {
				t.Errorf("%s: %s is answered %v", plan, req.Action(), err)
			}
		}
		w.do(&wire.ListQueuesRequest{})
		if left, _ := w.server.Messages(t.Context(), "q"); len(left) != 2 {
			t.Errorf("%s: the queue has %d messages, want 2", plan, len(left))
		}
	}
}

func TestChaosReturnsStaleMessageCounts(t *testing.T) {
	w := start(t, "q", "1,lagging=1")
	for _, want := range []string{"0", "2"} {
		got := w.do(&wire.GetQueueAttributesRequest{QueueRef: w.ref()}).(*wire.GetQueueAttributesResponse).Attributes
		if n, _ := got.Get(wire.AttrMessages); n != want {
			t.Errorf("the queue counts %s messages, want %s", n, want)
		}
	}
}

func TestSameSeedReproducesFaults(t *testing.T) {
	run := func(seed int) (seen string) {
		w := start(t, "q", fmt.Sprint(seed))
		for range 30 {
			resp, err := w.server.Do(t.Context(), &wire.ReceiveMessageRequest{QueueRef: w.ref()})
			if err != nil {
				seen += err.Text
				continue
			}
			for _, m := range resp.(*wire.ReceiveMessageResponse).Messages {
				seen += m.Body
				_, err := w.server.Do(t.Context(), &wire.DeleteMessageRequest{QueueRef: w.ref(), ReceiptHandle: m.ReceiptHandle})
				seen += fmt.Sprint(err)
			}
			seen += "\n"
		}
		return seen
	}
	others := map[string]bool{}
	for seed := range 10 {
		first := run(seed)
		if again := run(seed); again != first {
			t.Errorf("seed %d brings\n%s\nand then\n%s", seed, first, again)
		}
		others[first] = true
	}
	if len(others) < 5 {
		t.Errorf("10 seeds bring only %d runs", len(others))
	}
}

func TestParseRejectsInvalidPlans(t *testing.T) {
	for text, says := range map[string]string{
		"": "seed", "x": "seed", "-1": "seed", "7,": "unknown fault", "7,twise=1": "the faults are twice, undeleted", "7,twice": "twice=0.5",
		"7,by=x": "unknown scheme", "7,twice=2": "from 0 (never) to 1", "7,twice=NaN": "from 0 (never)",
	} {
		if _, err := chaos.Parse(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v, want %q", text, err, says)
		}
	}
}

func TestFailedFIFOEntryFailsTheRestOfItsGroup(t *testing.T) {
	for seed := range 40 {
		w := start(t, "q.fifo", fmt.Sprintf("%d,partial=0.3,by=%s", seed, []string{"call", "body"}[seed%2]))
		batch := &wire.SendMessageBatchRequest{QueueRef: w.ref()}
		for i := range 4 {
			id := fmt.Sprint(i)
			content := wire.NewMessage{MessageBody: id, MessageGroupID: "g"}
			batch.Entries = append(batch.Entries, wire.SendMessageBatchEntry{ID: id, NewMessage: content})
		}
		got := w.do(batch).(*wire.SendMessageBatchResponse)
		stored := len(got.Successful)
		if stored+len(got.Failed) != 4 || slices.ContainsFunc(got.Failed, func(e wire.BatchResultError) bool { return e.SenderFault }) {
			t.Errorf("seed %d: the response is %+v", seed, got)
		}
		w.want(w.receive(10), "a b 0 1 2 3"[:3+2*stored])
	}
}

func TestByCallSchemeReportsOnlyDeliveredDuplicates(t *testing.T) {
	w := start(t, "q", "1,twice=1")
	w.delete(w.receive(1)[0])
	w.want(w.receive(1), "b")
	w.want(w.receive(1), "b")
	if report := w.server.Faults().Report(true); strings.Count(report, "[twice") != 1 || strings.Contains(report, `"a"`) {
		t.Errorf("the report is\n%s", report)
	}
}

func TestByBodySchemeRedeliversDespiteDeleteOrVisibilityChange(t *testing.T) {
	w := start(t, "q", "1,by=body,twice=1")
	first := w.receive(10)
	w.delete(first[0])
	w.do(&wire.ChangeMessageVisibilityRequest{QueueRef: w.ref(), ReceiptHandle: first[1].ReceiptHandle, VisibilityTimeout: wire.Int(100)})
	w.want(w.receive(10), "a b")
	w.want(w.receive(10), "")
}

func TestByBodySchemeReordersMessages(t *testing.T) {
	for _, most := range []int32{1, 10} {
		w := start(t, "q", "1,by=body,reordered=1")
		w.want(append(w.receive(most), w.receive(most)...), "b a")
	}
}

func TestByBodySchemeNeverCausesDeadLettering(t *testing.T) {
	for _, fault := range []string{"twice", "lost", "undeleted"} {
		w := start(t, "q", "1,by=body,"+fault+"=1")
		w.do(&wire.CreateQueueRequest{QueueName: "dead"})
		policy := `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":1}`
		w.do(&wire.SetQueueAttributesRequest{QueueRef: w.ref(), Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}})
		for _, m := range w.receive(10) {
			w.delete(m)
		}
		if left, _ := w.server.Messages(t.Context(), "q"); len(left) > 0 {
			t.Errorf("%s: %d messages will go to the dead-letter queue", fault, len(left))
		}
	}
}

func TestPlanTextRoundTrips(t *testing.T) {
	for _, text := range []string{"7", "7,by=body", "7,twice=1,resent=0.5", "18446744073709551615,by=order,lost=0.25"} {
		if plan, err := chaos.Parse(text); err != nil || plan.String() != text {
			t.Errorf("%q is printed as %v, %v", text, plan, err)
		}
	}
}

func TestSeedResultsAreStableAcrossReleases(t *testing.T) {
	const want = "ab.cdeefg.!hjilkmonnpq.rts!uvw!yx.sz..............." // from sqsd 0.2.0: "." is an empty receive, "!" an error
	w := start(t, "q", "7,twice=0")
	for body := 'c'; body <= 'z'; body++ {
		w.do(&wire.SendMessageRequest{QueueRef: w.ref(), NewMessage: wire.NewMessage{MessageBody: string(body), MessageGroupID: "g"}})
	}
	w.server.Faults().Start(chaos.Plan{Seed: 7, Rates: chaos.DefaultRates(chaos.ByCall)})
	got := ""
	for range 50 {
		resp, err := w.server.Do(t.Context(), &wire.ReceiveMessageRequest{QueueRef: w.ref(), VisibilityTimeout: wire.Int(3600)})
		if err != nil {
			got += "!"
		} else if found := resp.(*wire.ReceiveMessageResponse).Messages; len(found) == 0 {
			got += "."
			w.server.Advance(2 * time.Hour)
		} else {
			got += found[0].Body
			if _, err := w.server.Do(t.Context(), &wire.DeleteMessageRequest{QueueRef: w.ref(), ReceiptHandle: found[0].ReceiptHandle}); err != nil {
				got += "!"
			}
		}
	}
	if got != want {
		t.Errorf("the consumer sees\n%s, want\n%s", got, want)
	}
}
