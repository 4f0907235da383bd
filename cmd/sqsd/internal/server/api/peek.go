package api

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"

	"sqsd/node/admission/flow"
	"sqsd/node/host/retry"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// peekPath is LocalStack's endpoint for reading messages without receiving them. It responds like ReceiveMessage with the visible
// messages; ShowInvisible=true and ShowDelayed=true add the others.
const peekPath = "/_aws/sqs/messages"

// A response ends with the page that reaches one of these limits.
const (
	maxPeek      = 10_000
	maxPeekBytes = 32 << 20
)

// peekHandler serves peekPath.
func (e *Endpoint) peekHandler(backend wire.Backend) http.Handler {
	turn := make(chan struct{}, 1)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if e.isSigned() || !e.mayInspectUnsigned(r) {
			http.Error(w, "this endpoint is available only while authentication is off, "+onlyLocally, http.StatusForbidden)
			return
		}

		query := r.URL.Query()
		o := &peekBackend{backend: backend, turn: turn, hidden: isSet(query.Get("ShowInvisible")), delayed: isSet(query.Get("ShowDelayed"))}
		config := e.front.Load().sqs
		config.AutoCreateQueues = false // a peek changes nothing
		sqs, err := httpapi.NewHandler(retry.New(o), config)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}

		query.Set("Action", "ReceiveMessage")
		r = r.Clone(r.Context())
		r.URL.RawQuery = query.Encode()
		sqs.ServeHTTP(w, r)
	})
}

// mayInspectUnsigned reports whether a client may see and select messages without receiving them while authentication is off. Neither a
// proxy nor Config.WebOrigins extends that right.
func (e *Endpoint) mayInspectUnsigned(r *http.Request) bool { return e.cfg.Trusts(r) && !isFromPage(r) }

const onlyLocally = "only from localhost unless the node runs with --open-access, and never to web pages"

func isSet(value string) bool { return value == "1" || strings.EqualFold(value, "true") }

// peekBackend is a backend that turns a receive into a peek.
type peekBackend struct {
	backend         wire.Backend
	hidden, delayed bool // also include in-flight and delayed messages
	// turn lets one peek at a time collect pages, because flow control accounts for them only once the response is complete.
	turn chan struct{}
}

// Do implements wire.Backend.
func (o *peekBackend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	receive, ok := req.(*wire.ReceiveMessageRequest)
	if !ok {
		return nil, wire.Errorf(wire.UnknownOperation, "This endpoint supports only ReceiveMessage.")
	}

	select {
	case o.turn <- struct{}{}:
		defer func() { <-o.turn }()
	case <-ctx.Done():
		return nil, wire.ReasonWaitAbandoned.Err()
	}

	receive.AttributeNames, receive.MessageAttributeNames = wire.Names{"All"}, wire.Names{"All"}
	answer := &wire.ReceiveMessageResponse{}
	peek := &wire.PeekRequest{QueueRef: receive.QueueRef, MaxResults: wire.Int(wire.MaxPeekResults)}
	for bytes := 0; ; {
		resp, err := o.backend.Do(ctx, peek)
		if err != nil {
			return nil, err
		}

		page := resp.(*wire.PeekResponse)
		shown := len(answer.Messages)
		for i := range page.Messages {
			o.show(answer, &page.Messages[i])
			peek.After = page.Messages[i].Position
		}

		bytes += flow.ResponseBytes(&wire.ReceiveMessageResponse{Messages: answer.Messages[shown:]})
		if !page.More || len(answer.Messages) >= maxPeek || bytes >= maxPeekBytes {
			return answer, nil
		}
		if client := flow.ClientOf(ctx); client != nil { // waiting for memory while holding some could deadlock
			client.Hold("", nil, nil)
		}
	}
}

// show adds a message to a response if its state was requested.
func (o *peekBackend) show(answer *wire.ReceiveMessageResponse, seen *wire.PeekedMessage) {
	if (seen.State == wire.InFlight && !o.hidden) || (seen.State == wire.Delayed && !o.delayed) {
		return
	}

	m := seen.Message
	m.ReceiptHandle = cmp.Or(m.ReceiptHandle, "none")
	if o.hidden {
		m.Attributes = m.Attributes.With("IsVisible", strconv.FormatBool(seen.State != wire.InFlight))
	}
	if o.delayed {
		m.Attributes = m.Attributes.With("IsDelayed", strconv.FormatBool(seen.State == wire.Delayed))
	}

	answer.Messages = append(answer.Messages, m)
}
