package api

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"

	"sqsd/wire"
)

// lookPath is where tests look into queues of LocalStack without receiving anything. It answers as ReceiveMessage does, with the
// messages that can be received, and with ShowInvisible=true and ShowDelayed=true also the others.
const lookPath = "/_aws/sqs/messages"

// maxLook bounds the messages in an answer.
const maxLook = 10_000

// look answers at lookPath.
func (e *Endpoint) look(backend wire.Backend) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if e.cfg.SQS.Verifier != nil || !e.cfg.Trusts(r) {
			http.Error(w, "messages are shown here on the node's own machine only, and not if callers must sign", http.StatusForbidden)
			return
		}
		if isFromPage(r) {
			http.Error(w, "web pages may not look into queues", http.StatusForbidden)
			return
		}
		query := r.URL.Query()
		o := &onlooker{backend: backend, hidden: isSet(query.Get("ShowInvisible")), delayed: isSet(query.Get("ShowDelayed"))}
		sqs, err := wire.NewHandler(o, e.cfg.SQS)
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

func isSet(value string) bool { return value == "1" || strings.EqualFold(value, "true") }

// onlooker is a backend whose receives change nothing.
type onlooker struct {
	backend         wire.Backend
	hidden, delayed bool // messages in flight and delayed ones are wanted, too
}

// Do implements wire.Backend.
func (o *onlooker) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	receive, ok := req.(*wire.ReceiveMessageRequest)
	if !ok {
		return nil, wire.Errorf(wire.UnknownOperation, "This address is for ReceiveMessage only.")
	}
	receive.AttributeNames, receive.MessageAttributeNames = wire.Names{"All"}, wire.Names{"All"}
	answer := &wire.ReceiveMessageResponse{}
	peek := &wire.PeekRequest{QueueRef: receive.QueueRef, MaxResults: wire.Int(wire.MaxPeekResults)}
	for {
		resp, err := o.backend.Do(ctx, peek)
		if err != nil {
			return nil, err
		}
		page := resp.(*wire.PeekResponse)
		for i := range page.Messages {
			o.show(answer, &page.Messages[i])
			peek.After = page.Messages[i].Position
		}
		if !page.More || len(answer.Messages) >= maxLook {
			return answer, nil
		}
	}
}

// show adds a message to an answer if it is wanted.
func (o *onlooker) show(answer *wire.ReceiveMessageResponse, seen *wire.PeekedMessage) {
	if seen.State == wire.InFlight && !o.hidden || seen.State == wire.Delayed && !o.delayed {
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
