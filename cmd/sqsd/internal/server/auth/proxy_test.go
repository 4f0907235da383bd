package auth

import (
	"context"
	"strings"
	"testing"

	"sqsd/node/access/iam"
	"sqsd/node/codec"
	"sqsd/wire"
)

// lenientLeader has one queue with a policy, and executes whatever reaches it.
type lenientLeader struct {
	policy   string
	executed bool
}

func (l *lenientLeader) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if _, reads := req.(*wire.GetQueueAttributesRequest); reads {
		return &wire.GetQueueAttributesResponse{Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: l.policy}}}, nil
	}
	l.executed = true
	return wire.Empty{}, nil
}

func TestReceivingNodeDeniesAHiddenAddressWhileALeaderMayBeOlder(t *testing.T) {
	const denyNetwork = `{"Statement":{"Effect":"Deny","Principal":"*","Action":"sqs:*",
		"Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}}}`
	for policy, wantDenied := range map[string]bool{denyNetwork: true, "": false} {
		leader := &lenientLeader{policy: policy}
		a := New(Config{
			Mode: Enforce, Policies: iam.NewCache(testAccount), Users: operatorRegistry(t), Backend: leader,
			Format: func() codec.Format { return codec.FormatHiddenAddresses - 1 },
		})

		req := &wire.PurgeQueueRequest{QueueRef: wire.QueueRef{Name: "jobs", Caller: wire.Caller{Identity: "OPS", Access: &wire.Access{}}}}
		_, err := a.Do(t.Context(), req)
		namesRemedy := err != nil && strings.Contains(err.Text, "--trust-forwarded=false")
		if leader.executed == wantDenied || namesRemedy != wantDenied {
			t.Errorf("under the policy %q: executed %t, error %v", policy, leader.executed, err)
		}
	}
}
