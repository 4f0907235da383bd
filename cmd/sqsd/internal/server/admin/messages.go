package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// HandleMessages registers the routes that list, redrive, delete and restore messages.
func (n *Node) HandleMessages(mux *http.ServeMux) {
	slots := make(Slots, maxMessageRequests)
	mux.Handle("GET /queues/{name}/messages", n.trusted(slots.limit(jsonHandler(n.peek))))
	mux.Handle("POST /queues/{name}/redrive", n.trusted(slots.limit(jsonHandler(n.redrive))))
	mux.Handle("POST /queues/{name}/delete", n.trusted(slots.limit(jsonHandler(n.deleteMessages))))
	mux.Handle("GET /queues/{name}/deleted", n.trusted(slots.limit(jsonHandler(n.peekDeleted))))
	mux.Handle("GET /queues/{name}/undelete", n.trusted(slots.limit(jsonHandler(n.previewUndelete))))
	mux.Handle("POST /queues/{name}/undelete", n.trusted(slots.limit(jsonHandler(n.undelete))))
}

// TestMode is what a server knows only in test mode.
type TestMode interface {
	Now() wire.Time // tests advance this clock
	Timeline(messageID string) (_ timeline.Timeline, found bool)
	History() []timeline.Timeline
}

// NotInTestMode starts the response to a route that test mode lacks.
const NotInTestMode = "a server in test mode does not serve"

// Peeked is a page of a queue's messages.
type Peeked struct {
	wire.PeekResponse
	// Notifications has the content of SNS envelopes, by message ID. It doubles their size, so it requires unwrap=true.
	Notifications map[string]*triage.Notification `json:",omitempty"`
	// Only in test mode:
	Now       wire.Time                    `json:",omitzero"`
	Timelines map[string]timeline.Timeline `json:",omitzero"` // by message ID
}

// peek lists the messages of a queue without receiving them.
func (n *Node) peek(r *http.Request) (*Peeked, error) { return n.peekWith(r, &wire.PeekRequest{}) }

// peekWith completes a peek with the parameters of a request, and executes it.
func (n *Node) peekWith(r *http.Request, req *wire.PeekRequest) (_ *Peeked, err error) {
	name := r.PathValue("name")
	if account, own := r.FormValue("account"), n.Authorizer.Account().ID; account != "" && account != own {
		return nil, wire.Errorf(wire.QueueDoesNotExist, "%s: this server has the account %s, not %q.", wire.AbsentQueue, own, account)
	}

	req.QueueRef = wire.QueueRef{QueueURL: name, Name: name}
	req.Find = r.FormValue("find")
	if after := r.FormValue("after"); after != "" {
		if req.After, err = strconv.ParseUint(after, 10, 63); err != nil {
			return nil, wire.Errorf(wire.InvalidParameterValue, "invalid after %q: must be a message position", after)
		}
	}
	if limit := r.FormValue("limit"); limit != "" {
		n, err := strconv.ParseInt(limit, 10, 32)
		if err != nil {
			return nil, wire.Errorf(wire.InvalidParameterValue, "invalid limit %q: must be an integer", limit)
		}
		req.MaxResults = wire.Int(int32(n))
	}
	unwrap, err := strconv.ParseBool(cmp.Or(r.FormValue("unwrap"), "false"))
	if err != nil {
		return nil, wire.Errorf(wire.InvalidParameterValue, "invalid unwrap %q: must be true or false", r.FormValue("unwrap"))
	}

	found, rejected := n.do(r)(req)
	if rejected != nil {
		return nil, rejected
	}
	n.Audit.Request(r, &httpapi.Observed{Caller: audit.Operator, Action: req.Action(), Queue: name})

	page := &Peeked{PeekResponse: *found.(*wire.PeekResponse)}
	if unwrap {
		page.Notifications = map[string]*triage.Notification{}
		for _, m := range page.Messages {
			if content := triage.ParseNotification(m.Message.Body); content != nil {
				page.Notifications[m.Message.MessageID] = content
			}
		}
	}

	if n.Test != nil {
		page.Now = n.Test.Now()
		page.Timelines = map[string]timeline.Timeline{}
		for i := range page.Messages {
			id := page.Messages[i].Message.MessageID
			page.Timelines[id], _ = n.Test.Timeline(id)
		}
	}
	return page, nil
}

// do returns a function that validates and executes requests on behalf of an operator.
func (n *Node) do(r *http.Request) triage.Do {
	return func(req wire.Request) (wire.Response, *wire.Error) {
		if err := wire.Validate(req); err != nil {
			return nil, err
		}
		return n.Authorizer.Do(r.Context(), req)
	}
}

// Selection is the request body of the routes that redrive and delete messages.
type Selection struct {
	Messages []wire.MessageRef `json:"messages"`
	To       string            `json:"to,omitzero"`   // destination of a redrive; by default each message's source queue
	Rate     int32             `json:"rate,omitzero"` // of a redrive, in messages per second
}

// maxSelectionBytes limits the body of a selection, which has at most triage.MaxSelected messages.
const maxSelectionBytes = 2 << 20

func readSelection[S any](r *http.Request) (s S, err error) {
	if err := json.UnmarshalRead(http.MaxBytesReader(nil, r.Body, maxSelectionBytes), &s, json.RejectUnknownMembers(true)); err != nil {
		return s, wire.Errorf(wire.InvalidParameterValue, "the body must be a selection of messages in JSON: %v", err)
	}
	return s, nil
}

// redrive starts a move task for selected messages.
func (n *Node) redrive(r *http.Request) (started struct{}, err error) {
	s, err := readSelection[Selection](r)
	if err != nil {
		return started, err
	}

	req := &wire.StartMessageMoveTaskRequest{SourceARN: n.ARN(wire.Queue(r.PathValue("name")))}
	if s.To != "" {
		req.DestinationARN = n.ARN(wire.Queue(s.To))
	}
	if s.Rate != 0 {
		req.MaxNumberOfMessagesPerSecond = wire.Int(s.Rate)
	}
	return started, n.auditSelection(r, "RedriveMessages", len(s.Messages), n.do(r).Redrive(req, s.Messages))
}

// Deleted is the response to a deletion of selected messages.
type Deleted struct {
	Count int `json:"deleted"` // the other selected messages were not in the queue
}

// deleteMessages deletes selected messages.
func (n *Node) deleteMessages(r *http.Request) (Deleted, error) {
	s, err := readSelection[Selection](r)
	if err != nil {
		return Deleted{}, err
	}
	count, rejected := n.do(r).Delete(r.PathValue("name"), s.Messages)
	return Deleted{count}, n.auditSelection(r, "DeleteMessages", count, rejected)
}

// auditSelection records an action on count messages, and returns its error.
func (n *Node) auditSelection(r *http.Request, action string, count int, rejected *wire.Error) (err error) {
	if rejected != nil {
		err = rejected
	}
	n.Audit.Operator(r, fmt.Sprintf("%s %s %d", action, r.PathValue("name"), count), err)
	return err
}
