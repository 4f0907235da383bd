package wire

import (
	"net/http"
	"testing"
)

func TestACallThatLostItsLeaderIsMadeAgainForSDKsThatWouldRepeatIt(t *testing.T) {
	poll := &ReceiveMessageRequest{WaitTimeSeconds: Int(20)}
	send := &SendMessageRequest{}
	send.Attempt = Attempt{Call: 7, Number: 1, Via: 9}
	for _, c := range []struct {
		said  string
		lost  Request
		again bool
	}{
		{"attempt=1; max=3", poll, true},
		{"ttl=20261224T040000Z; attempt=2; max=3", &DeleteMessageRequest{}, true},
		{"attempt=3; max=3", poll, false},
		{"attempt=1", poll, false},
		{"", poll, false},
		{"attempt=1; max=3", send, true},
		{"attempt=1; max=3", &SendMessageRequest{}, false}, // nobody knows which call it is of
	} {
		next := retryAfterLeaderLoss(http.Header{"Amz-Sdk-Request": {c.said}}, c.lost)
		if (next != nil) != c.again {
			t.Errorf("%q, %s: made again %t, want %t", c.said, c.lost.Action(), next != nil, c.again)
		}
		if r, ok := next.(*SendMessageRequest); ok && r.Attempt != (Attempt{Call: 7, Number: 1, Via: 9}) {
			t.Errorf("it is made as attempt %+v", r.Attempt)
		}
		if r, ok := next.(*ReceiveMessageRequest); ok && r.WaitTimeSeconds.Or(1) != 0 {
			t.Errorf("it waits for %d s more", r.WaitTimeSeconds.Or(1))
		}
	}
}
