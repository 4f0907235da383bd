package sim

import (
	"fmt"

	"github.com/cespare/xxhash/v2"
	"github.com/go-json-experiment/json"

	"sqsd/wire"
)

// digestResponse hashes the content of a response.
func digestResponse(resp wire.Response, err *wire.Error) uint64 {
	var d xxhash.Digest
	d.Reset()
	if err != nil {
		d.Write([]byte{byte(err.Code)})
	}
	switch r := resp.(type) {
	case *wire.SendMessageResponse:
		d.WriteString(r.MessageID)
	case *wire.SendMessageBatchResponse:
		for i := range r.Successful {
			d.WriteString(r.Successful[i].MessageID)
		}
	case *wire.PublishResponse:
		for i := range r.Messages {
			d.WriteString(r.Messages[i].MessageID)
		}
	case *wire.ReceiveMessageResponse:
		for i := range r.Messages {
			d.WriteString(r.Messages[i].ReceiptHandle)
		}
	case *wire.GetQueueAttributesResponse:
		for _, p := range r.Attributes {
			d.WriteString(p.Name)
			d.WriteString(p.Value)
		}
	case *wire.PeekResponse:
		for i := range r.Messages {
			d.WriteString(r.Messages[i].Message.MessageID)
			d.Write([]byte{byte(r.Messages[i].State)})
		}
	case *wire.ListQueuesResponse:
		for _, name := range r.QueueURLs {
			d.WriteString(name)
		}
	case *wire.BatchResponse:
		d.Write([]byte{byte(len(r.Successful)), byte(len(r.Failed))})
	}
	return d.Sum64()
}

// describe is a call with its answer in one line.
func describe(req wire.Request, resp wire.Response, err *wire.Error) string {
	switch {
	case err != nil:
		return describeRequest(req) + " -> " + err.Error()
	case resp == nil:
		return describeRequest(req)
	}
	return describeRequest(req) + " -> " + text(resp)
}

// describeRequest is a request in one line.
func describeRequest(req wire.Request) string { return req.Action() + " " + text(req) }

func text(v any) string {
	b, err := json.Marshal(withPositions(v), json.Deterministic(true))
	if err != nil {
		return fmt.Sprintf("%+v", v)
	}
	return string(b)
}
