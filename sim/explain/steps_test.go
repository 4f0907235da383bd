package explain

import (
	"strings"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/sim/world"
	"sqsd/wire"
)

// failureOf returns the failure of a run that consists of the given commands.
func failureOf(v *model.Violation, events []world.Event, commits ...model.Commit) *failure {
	return &failure{violation: v, history: &model.History{Commits: commits}, index: newIndex(events)}
}

func TestCopyIsTracedFromItsPublish(t *testing.T) {
	publish := &wire.PublishRequest{Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: "body"}}}}
	published := &wire.PublishResponse{Messages: []wire.SendMessageResponse{{MessageID: "p"}}}
	accept := model.Commit{Request: &model.Accept{Copies: true, Transfers: []model.Transfer{{Target: "q", MessageID: "p"}}}}
	receive := &wire.ReceiveMessageRequest{}
	receive.Name = "q"
	copies := &wire.ReceiveMessageResponse{Messages: []wire.Message{{MessageID: "a", Body: "body"}, {MessageID: "b", Body: "body"}}}
	f := failureOf(&model.Violation{Queue: "q", Message: "a"}, nil,
		model.Commit{Request: publish, Response: published}, accept, accept, model.Commit{Request: receive, Response: copies})
	f.published = findPublication(f.history, "a")
	for i, want := range []string{`: "body"`, "a copy for q", "a copy for q (again)", "as message a and as message b"} {
		if got := f.topicSteps()[i]; !strings.HasSuffix(got, want) {
			t.Errorf("command %d is %q, want it to end in %q", i, got, want)
		}
	}
	f.violation = &model.Violation{Guarantee: model.FanOut}
	if f.published = f.publication(); len(f.topicSteps()) != 3 {
		t.Errorf("without a message ID the steps are %v, want the Publish and both arrivals", f.topicSteps())
	}
}

func TestRollbackSeparatesCommandsAtSamePosition(t *testing.T) {
	f := failureOf(&model.Violation{}, []world.Event{{Kind: world.EventApply, Number: 7, At: 1}, {Kind: world.EventApply, Number: 7, At: 3}},
		model.Commit{At: model.Position{Index: 7}},
		model.Commit{At: model.Position{Era: 1, Index: 6}, Request: &model.Rollback{Kept: model.Position{Index: 6}, At: 2}},
		model.Commit{At: model.Position{Era: 1, Index: 7}})
	for i := range f.history.Commits {
		s := step{commit: &f.history.Commits[i]}
		s.Commit = i
		if at, discarded := f.committedAt(i), f.isDiscarded(&s); at != time.Duration(i+1) || discarded != (i == 0) {
			t.Errorf("command %d was applied at %v, discarded: %v", i, at, discarded)
		}
	}
}

func TestOverloadListsThePendingRequests(t *testing.T) {
	var events []world.Event
	for id := range 3 {
		events = append(events, world.Event{Kind: world.EventRequest, Operation: id,
			Request: &model.Operation{Request: &wire.SendMessageRequest{}}})
	}
	f := failureOf(&model.Violation{Guarantee: model.GracefulOverload}, append(events, world.Event{Kind: world.EventEnd, At: 1}))
	f.brokenAt = 2
	if got := f.loadFacts(); len(got) != 1 || !strings.HasPrefix(got[0].Text, "2 × SendMessage") {
		t.Errorf("got %v, want two pending sends", got)
	}
}
