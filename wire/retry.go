package wire

import "net/http"

// submit passes a validated request to the backend, and retries it once if its leader is lost.
func (h *Handler) submit(r *http.Request, req Request) (Response, *Error) {
	attempt := &req.By().Attempt
	number := attempt.Number
	tracked := number != 0 && r.Header.Get(proxyRequestID) == "" // a proxy's replay must look the same at every node
	if tracked {
		*attempt = h.failedSends.take(*attempt)
	}
	submitted := *attempt
	resp, err := h.backend.Do(r.Context(), req)
	if err != nil && err.LeaderLost {
		if next := retryAfterLeaderLoss(r.Header, req); next != nil {
			resp, err = h.backend.Do(r.Context(), next)
		}
	}
	if tracked && err != nil && (!err.Code.SenderFault() || err.Code == RequestThrottled) {
		if n, limit := sdkAttempts(r.Header); n != limit {
			h.failedSends.add(submitted, number)
		}
	}
	return resp, err
}

// retryAfterLeaderLoss returns the request to submit to the next leader, or nil if a retry is unsafe or the client would not retry. An SDK
// with attempts left would, but it exhausts its retry quota when many requests fail together. Other clients must learn that the outcome is
// unknown. A retried receive does not wait for messages, since its time may be nearly over. A retried send is a replay and is stored once.
func retryAfterLeaderLoss(header http.Header, lost Request) Request {
	if number, limit := sdkAttempts(header); number >= limit {
		return nil
	}
	switch r := lost.(type) {
	case *ReceiveMessageRequest:
		next := *r
		next.WaitTimeSeconds = Int(0)
		return &next
	case *DeleteMessageRequest, *DeleteMessageBatchRequest:
		return lost
	case *SendMessageRequest, *SendMessageBatchRequest:
		if lost.By().Attempt.Number != 0 { // otherwise no leader could recognize the replay
			return lost
		}
	}
	return nil
}
