package triage

import (
	"context"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
)

func (q *fakeQueue) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return q.do(req)
}

// sifted reads the queue through a Sieve, and counts the messages that pass it.
func (q *fakeQueue) sifted(t *testing.T, f Filter, passed *int) Peek {
	return func(after uint64, limit int32) (*wire.PeekResponse, error) {
		resp, err := Sieve{q}.Do(t.Context(), &wire.PeekRequest{After: after, MaxResults: wire.Int(limit), Find: f.Find()})
		if err != nil {
			return nil, err
		}
		*passed += len(resp.(*wire.PeekResponse).Messages)
		return resp.(*wire.PeekResponse), nil
	}
}

func TestSieveOmitsMessagesButChangesNoResult(t *testing.T) {
	q := &fakeQueue{}
	for n := 1; n <= 750; n++ {
		if n == 1 || n == 100 || n == 101 || n == 555 {
			q.add(`{"Order": 7}`, "g")
		} else {
			q.add("other", "g")
		}
	}

	for _, f := range []Filter{filterOf(t, `"order":7`), filterOf(t, "absent"), filterOf(t, "", idOf(600)), filterOf(t, "absent", idOf(600))} {
		passed := 0
		sifted := q.sifted(t, f, &passed)
		got, want := must(sifted.Search(f, 0, 10, time.Time{})), must(q.peek().Search(f, 0, 10, time.Time{}))
		if !reflect.DeepEqual(got, want) || passed > 15 {
			t.Errorf("%+v: %d messages passed\ngot  %+v\nwant %+v", f, passed, got, want)
		}
		if got, want := must(sifted.PlanDelete(f)), must(q.peek().PlanDelete(f)); !reflect.DeepEqual(got, want) {
			t.Errorf("%+v: planned %+v, want %+v", f, got, want)
		}
	}
}

// meteredQueue charges each page to its client, as a node does.
type meteredQueue struct {
	fakeQueue
	control *flow.Controller
	held    []int // the response memory in use before each page
}

func (q *meteredQueue) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	q.held = append(q.held, int(q.control.Stats().ResponseBytes))
	flow.ClientOf(ctx).Hold("jobs", q.control.ResponseMemory().Charge("jobs", 1<<20), nil)
	return q.do(req)
}

// Searches that wait for the memory of a page while they hold that of another would block each other and the queue's consumers.
func TestSieveHoldsMemoryOnlyForThePageThatItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // so that sieveTime does not pass
		q := &meteredQueue{control: flow.New(flow.Config{Runtime: goroutine.Runtime{}})}
		for range 30 {
			q.add("other", "g")
		}

		ctx := flow.WithClient(t.Context(), q.control.NewClient(nil))
		if _, err := (Sieve{q}).Do(ctx, &wire.PeekRequest{MaxResults: wire.Int(10), Find: "absent"}); err != nil {
			t.Fatal(err)
		}
		if atEnd := q.control.Stats().ResponseBytes; !reflect.DeepEqual(q.held, []int{0, 0, 0}) || atEnd != 1<<20 {
			t.Errorf("the search held %v bytes before its pages, and %d after the last", q.held, atEnd)
		}
	})
}
