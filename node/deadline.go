package node

import (
	"time"

	"sqsd/wire"
)

// longestWait returns an upper bound on a request's long-poll time. The queue's default is not known here, so the maximum is assumed.
func longestWait(req wire.Request) time.Duration {
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		return time.Duration(r.WaitTimeSeconds.Or(wire.MaxWaitTimeSeconds)) * time.Second
	}
	return 0
}
