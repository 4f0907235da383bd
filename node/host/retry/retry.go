// Package retry retries requests on the server, on behalf of SDKs, and links an SDK's retry of a send to the request that failed.
//
// It wraps the backend that the HTTP handler calls, above authorization, and decides from the request's [wire.Caller] alone.
package retry

import (
	"context"

	"sqsd/node/admission/flow"
	"sqsd/wire"
)

// Backend is a [wire.Backend] that retries a request once if its leader is lost.
type Backend struct {
	next   wire.Backend
	failed failedSends
}

// New returns a backend that passes requests to next.
func New(next wire.Backend) *Backend { return &Backend{next: next} }

// Do implements wire.Backend. It sets Caller.Waited, and may replace the Attempt of a send.
func (b *Backend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	by := req.By()
	by.Waited = flow.ClientOf(ctx).Waited()
	if !isNumberedSend(req) || by.Proxied { // a proxy's replay must look the same at every node
		return b.submit(ctx, req)
	}

	number := by.Attempt.Number
	submitted := b.failed.take(by.Attempt)
	by.Resubmitted = submitted != by.Attempt
	by.Attempt = submitted

	resp, err := b.submit(ctx, req)
	if err != nil && !by.LastAttempt && (!err.Code.SenderFault() || err.Code == wire.RequestThrottled) {
		b.failed.add(submitted, number)
	}
	return resp, err
}

// submit executes a request and retries it once after a leader loss. It retries only if the SDK itself would, which spares the SDK's
// retry quota when many requests fail together. Other clients must be told that the outcome is unknown.
func (b *Backend) submit(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	resp, err := b.next.Do(ctx, req)
	if err != nil && err.LeaderLost && req.By().Retries {
		if next := retryOf(req); next != nil {
			next.By().Waited = err.Waited
			// A rejection of the retry may state that nothing was stored, which would hide the unknown outcome of the first attempt.
			if resp, again := b.next.Do(ctx, next); again == nil || again.Code != wire.ServiceUnavailable {
				return resp, again
			}
		}
	}
	return resp, err
}

// retryOf returns the request to submit to the next leader, or nil if a retry is unsafe.
func retryOf(lost wire.Request) wire.Request {
	switch r := lost.(type) {
	case *wire.ReceiveMessageRequest:
		next := *r
		next.WaitTimeSeconds = wire.Int(0) // the original long poll may have nearly expired
		return &next
	case *wire.DeleteMessageRequest, *wire.DeleteMessageBatchRequest:
		return lost
	}

	if isNumberedSend(lost) {
		lost.By().Resubmitted = true
		return lost
	}
	return nil
}

// isNumberedSend reports whether req is a send whose replay a leader can recognize, and therefore stores once.
func isNumberedSend(req wire.Request) bool {
	return wire.IsSend(req) && req.By().Attempt.Number != 0
}
