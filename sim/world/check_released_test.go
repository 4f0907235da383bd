package world

import (
	"testing"

	"sqsd/model"
	"sqsd/wire"
)

func TestAbandonedReceiveReleasesOnlyItsMessages(t *testing.T) {
	for name, c := range map[string]struct {
		response wire.Response
		fine     bool
	}{
		"it followed its queue to another shard": {&model.Redirect{}, true},
		"it got a message":                       {&wire.ReceiveMessageResponse{Messages: []wire.Message{{ReceiptHandle: "h"}}}, false},
	} {
		w, _ := bootless(quietPlan(1, 1))
		req := &wire.ReceiveMessageRequest{ReceiveRequestAttemptID: attemptID(0)}
		w.clients.history = []*operation{{Operation: model.Operation{Request: req}, abandoned: true}}
		w.seen.Log.All = []model.Commit{{Request: req, Response: c.response}}
		if got := neverReleased(w); (got == nil) != c.fine {
			t.Errorf("%s: %v", name, got)
		}
	}
}
