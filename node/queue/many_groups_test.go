package queue

import (
	"fmt"
	"testing"

	"sqsd/wire"
)

// groupedQueue is a queue in which each message has its own group.
type groupedQueue struct {
	*testing.T
	store *memoryStore
	m     *Machine
	ref   wire.QueueRef
	sent  int
}

const manyGroupsBacklog = 5000

// withManyGroups runs a test on a fair and on a FIFO queue.
func withManyGroups(t *testing.T, test func(*groupedQueue)) {
	for _, ref := range []wire.QueueRef{testRef, fifoRef} {
		t.Run(ref.Name, func(t *testing.T) {
			q := &groupedQueue{T: t, store: newMemoryStore(), ref: ref}
			q.restart()
			applyRound(q.m, 1000, &wire.CreateQueueRequest{QueueName: testRef.Name}, createFIFO())
			q.grow(manyGroupsBacklog)
			test(q)
			if err := q.m.Check(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func (q *groupedQueue) restart() {
	var err error
	if q.m, err = Open(q.store, Config{}); err != nil {
		q.Fatal(err)
	}
}

func (q *groupedQueue) send(group int, body string) {
	req := sendToGroup(fmt.Sprint("group-", group), body)
	req.QueueRef = q.ref
	applyRound(q.m, 1000, req)
}

func (q *groupedQueue) grow(groups int) {
	for range groups {
		q.send(q.sent, fmt.Sprint(q.sent))
		q.sent++
	}
}

func (q *groupedQueue) receive(seconds int32) []wire.Message {
	req := &wire.ReceiveMessageRequest{QueueRef: q.ref, MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(seconds)}
	return applyRound(q.m, 1000, req).Response.(*wire.ReceiveMessageResponse).Messages
}

func (q *groupedQueue) drain() (all []wire.Message) {
	for batch := q.receive(60); len(batch) > 0; batch = q.receive(60) {
		all = append(all, batch...)
		for _, message := range batch {
			applyRound(q.m, 1000, &wire.DeleteMessageRequest{QueueRef: q.ref, ReceiptHandle: message.ReceiptHandle})
		}
	}
	return all
}

// wantFewReads fails if work, which handles manyGroupsBacklog messages, reads the store for more than a tenth of them.
func (q *groupedQueue) wantFewReads(work func()) {
	q.store.gets, q.store.scans = 0, 0
	if work(); q.store.gets+q.store.scans > manyGroupsBacklog/10 {
		q.Errorf("%d reads and %d scans for %d messages", q.store.gets, q.store.scans, manyGroupsBacklog)
	}
}

func TestSendsToNewGroupsRarelyReadTheStore(t *testing.T) {
	skipIfShort(t)
	withManyGroups(t, func(q *groupedQueue) {
		q.restart()
		q.wantFewReads(func() { q.grow(manyGroupsBacklog) })
	})
}

func TestReceivesFromSingleMessageGroupsRarelyReadTheStore(t *testing.T) {
	skipIfShort(t)
	withManyGroups(t, func(q *groupedQueue) {
		q.wantFewReads(func() {
			for i, message := range q.drain() {
				if message.Body != fmt.Sprint(i) {
					q.Fatalf("message %d has body %q", i, message.Body)
				}
			}
		})
	})
}

func TestSecondSendToSingleMessageGroupIsNotLost(t *testing.T) {
	skipIfShort(t)
	withManyGroups(t, func(q *groupedQueue) {
		q.send(7, "second")
		q.grow(4 * idlePages * defaultPageKeys)
		if got := len(q.drain()); got != q.sent+1 {
			q.Errorf("received %d of %d messages", got, q.sent+1)
		}
	})
}

func TestBusyGroupStaysCachedAmongManyOthers(t *testing.T) {
	m, _ := withQueues(t, 0, Config{})
	applyRound(m, 1000, createFIFO())
	q, _ := m.names.Get(fifoRef.Name)
	busy := m.group(q, "busy")
	for i := range 2 * idlePages * defaultPageKeys {
		applyRound(m, 1000, sendToGroup(fmt.Sprint(i), fmt.Sprint(i)), sendToGroup("busy", fmt.Sprint("busy-", i)))
	}
	if m.group(q, "busy") != busy {
		t.Error("the group was evicted")
	}
}

func TestEvictedGroupKeepsItsReceiveCount(t *testing.T) {
	withManyGroups(t, func(q *groupedQueue) {
		want, got := len(q.receive(0)), 0
		for _, message := range q.drain() {
			if count, _ := message.Attributes.Get("ApproximateReceiveCount"); count == "2" {
				got++
			}
		}
		if got != want {
			q.Errorf("%d messages count two receives, want %d", got, want)
		}
	})
}

// Check reads every group and deduplication record through the filters.
func TestKeyFiltersHaveNoFalseNegativesWhileBeingBuilt(t *testing.T) {
	skipIfShort(t)
	withManyGroups(t, func(q *groupedQueue) {
		q.receive(60)
		q.restart()
		for range 4 {
			q.grow(manyGroupsBacklog / defaultPageKeys)
			q.receive(0)
			if err := q.m.Check(); err != nil {
				q.Fatal(err)
			}
		}
	})
}

func TestGroupSummariesAreFreedWithTheirMessages(t *testing.T) {
	skipIfShort(t)
	for _, empty := range []func(*groupedQueue){
		func(q *groupedQueue) { q.drain() },
		func(q *groupedQueue) { applyRound(q.m, 1000, &wire.PurgeQueueRequest{QueueRef: q.ref}) },
		func(q *groupedQueue) { applyRound(q.m, 1000, &wire.DeleteQueueRequest{QueueRef: q.ref}) },
	} {
		withManyGroups(t, func(q *groupedQueue) {
			empty(q)
			for range manyGroupsBacklog / maxStep * 2 {
				applyRound(q.m, q.m.now+dedupInterval)
			}
			if q.m.filters.bytes != 0 || q.m.singletons.words != 0 {
				q.Errorf("%d bytes of filters and %d words of singletons remain", q.m.filters.bytes, q.m.singletons.words)
			}
		})
	}
}
