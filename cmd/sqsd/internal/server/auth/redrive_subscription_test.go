package auth

import (
	"context"
	"slices"
	"testing"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

// subscribersBackend lists its sources as subscribed queues.
type subscribersBackend struct{ redriveBackend }

func (b *subscribersBackend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if list, ok := req.(*wire.ListDeadLetterSourceQueuesRequest); ok && !list.Subscribers {
		return &wire.ListDeadLetterSourceQueuesResponse{}, nil
	}
	return b.redriveBackend.Do(ctx, req)
}

func TestRedriveIsLimitedToSubscribersThatAllowTheCaller(t *testing.T) {
	for _, c := range []struct{ subscribers, want []string }{
		{[]string{"foreign", "own"}, []string{"own"}}, {[]string{"foreign"}, nil}, {nil, nil},
	} {
		backend := &subscribersBackend{redriveBackend{sources: c.subscribers, denying: "foreign"}}
		a := New(Config{Mode: Enforce, Policies: iam.NewCache(testAccount), Backend: backend, Users: operatorRegistry(t)})
		req := &wire.StartMessageMoveTaskRequest{Caller: wire.Caller{Identity: "OPS", Access: &wire.Access{}}, Source: "dead"}
		if _, err := a.Do(t.Context(), req); !slices.Equal(req.Permitted, c.want) || backend.executed != (c.want != nil) {
			t.Errorf("%q: permitted %q, want %q; started: %t, error: %v", c.subscribers, req.Permitted, c.want, backend.executed, err)
		}
	}
}
