package spec

import (
	"reflect"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestResolve(t *testing.T) {
	const sending, purging = 1, 2
	forget := func(h *model.History, i int) {
		o := &h.Operations[i]
		o.Unknown, o.Return, o.At, o.Response = true, model.Never, nil, nil
	}
	for _, tc := range []struct {
		name   string
		change func(h *model.History)
		check  func(t *testing.T, h, settled *model.History)
	}{
		{"operation that is not in the log is dropped", func(h *model.History) {
			h.Operations = append(h.Operations, model.Operation{ID: 9, Request: Send("q", "b").Req, Unknown: true, Return: model.Never})
		}, func(t *testing.T, h, settled *model.History) {
			if n := len(settled.Operations); n != len(h.Operations)-1 {
				t.Errorf("%d operations are left of %d, want one less", n, len(h.Operations))
			}
		}},
		{"logged operation gets its response and a return time", func(h *model.History) { forget(h, sending) },
			func(t *testing.T, h, settled *model.History) {
				o := settled.Operations[sending]
				if o.Unknown || !o.ResponseLost || o.Return != h.Operations[purging].Return || o.Response != h.Commits[sending].Response {
					t.Errorf("got %+v, want the answer of the log, and the end of the operation after it", o)
				}
			}},
		{"last operation in the log stays unknown", func(h *model.History) { forget(h, purging) },
			func(t *testing.T, _, settled *model.History) {
				if o := settled.Operations[purging]; !o.Unknown {
					t.Errorf("got %+v, want it to stay unknown", o)
				}
			}},
		{"history without a log is unchanged", func(h *model.History) { forget(h, sending); h.Commits = nil },
			func(t *testing.T, h, settled *model.History) {
				if !reflect.DeepEqual(h, settled) {
					t.Errorf("got %+v, want no change", settled)
				}
			}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := sequence(Create("q").Req, Send("q", "a").Req, Purge("q").Req)
			tc.change(h)
			tc.check(t, h, Resolve(h))
		})
	}
}

func TestReleaseUndoesOnlyItsCurrentDeliveries(t *testing.T) {
	receive := func(handles ...string) model.Commit {
		resp := &wire.ReceiveMessageResponse{}
		for _, handle := range handles {
			resp.Messages = append(resp.Messages, wire.Message{MessageID: handle[:1], ReceiptHandle: handle})
		}
		return model.Commit{Response: resp}
	}
	undo := model.Commit{Request: &model.Release{Handles: []string{"a1", "b1"}}}
	log := []model.Commit{receive("a1", "b1", "c1"), receive("b2"), undo, receive("a2"), undo}
	for i := range log {
		log[i].At.Index = uint64(i)
	}
	if got := releasedReceives(log); !reflect.DeepEqual(got, map[int]*model.Released{0: {Handles: []string{"a1"}}}) {
		t.Errorf("%d receives were released, the first as %+v, want only handle a1", len(got), got[0])
	}
}
