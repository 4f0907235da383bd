// Package inspect reads and prints requests and responses, and translates the commands of the state machine for package model.
package inspect

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"

	"sqsd/model/lists"
	"sqsd/wire"
)

// Call describes a request and its response in one line, without padding.
func Call(req wire.Request, resp wire.Response, err *wire.Error) string {
	text := abbreviate(Request(req))
	if name := req.Resource().Name; !strings.Contains(text, name) { // a decoded command has no URL
		text = strings.Replace(text, " ", " "+name+" ", 1)
	}

	if resp == nil && err == nil {
		return text
	}
	return text + " -> " + Result(resp, err)
}

// Result describes a response or an error in one line, without padding.
func Result(resp wire.Response, err *wire.Error) string {
	if err != nil {
		return err.Error()
	}
	return abbreviate(JSON(resp))
}

// Request describes a request in one line.
func Request(req wire.Request) string { return req.Action() + " " + JSON(req) }

// JSON returns the deterministic JSON of a value.
func JSON(v any) string {
	b, err := json.Marshal(WithPositions(v), json.Deterministic(true))
	if err != nil {
		return fmt.Sprintf("%+v", v)
	}
	return string(b)
}

// WithPositions adds to a request's JSON what scripts have and clients of the API do not: a move task's positions and permitted queues,
// a visibility mode, and the page size of an SNS listing.
func WithPositions(req any) any {
	switch r := req.(type) {
	case *wire.StartMessageMoveTaskRequest:
		return &struct {
			*wire.StartMessageMoveTaskRequest
			Places    *[]uint64 `json:",omitempty"`
			Permitted *[]string `json:",omitempty"`
		}{r, &r.Positions, &r.Permitted}
	case *wire.ChangeMessageVisibilityBatchRequest:
		return &struct {
			*wire.ChangeMessageVisibilityBatchRequest
			Mode *wire.VisibilityMode `json:",omitempty"`
		}{r, &r.Mode}
	case *wire.ListTopicsRequest:
		return &struct {
			*wire.ListTopicsRequest
			PageSize *wire.OptInt `json:",omitzero"`
		}{r, &r.Size}
	case *wire.ListSubscriptionsRequest:
		return &struct {
			*wire.ListSubscriptionsRequest
			PageSize *wire.OptInt `json:",omitzero"`
		}{r, &r.Size}
	case *wire.ListSubscriptionsByTopicRequest:
		return &struct {
			*wire.ListSubscriptionsByTopicRequest
			PageSize *wire.OptInt `json:",omitzero"`
		}{r, &r.Size}
	}
	return req
}

// Page returns the pagination of an SNS listing, or nil for other requests.
func Page(req wire.Request) *wire.PageRequest {
	switch r := req.(type) {
	case *wire.ListTopicsRequest:
		return &r.PageRequest
	case *wire.ListSubscriptionsRequest:
		return &r.PageRequest
	case *wire.ListSubscriptionsByTopicRequest:
		return &r.PageRequest
	}
	return nil
}

// Attribute returns the value of an attribute, or "" if it is absent.
func Attribute(pairs wire.Pairs, name string) string {
	for _, p := range pairs {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}

// Number returns the value of a numeric attribute, or 0 if it is absent.
func Number(pairs wire.Pairs, name string) int64 {
	n, _ := strconv.ParseInt(Attribute(pairs, name), 10, 64)
	return n
}

// Seconds returns the value of an attribute that counts seconds, in queue time.
func Seconds(pairs wire.Pairs, name string) wire.Time { return wire.Time(Number(pairs, name)) * 1000 }

// DeletedHandles returns the receipt handles of a delete, or nil for other requests.
func DeletedHandles(req wire.Request) (handles []string) {
	switch r := req.(type) {
	case *wire.DeleteMessageRequest:
		return []string{r.ReceiptHandle}
	case *wire.DeleteMessageBatchRequest:
		return lists.Map(r.Entries, func(e wire.DeleteMessageBatchEntry) string { return e.ReceiptHandle })
	}
	return handles
}
