package auth

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/wire"
)

// recorder is a backend that notes what it is asked.
type recorder struct{ asked []string }

func (r *recorder) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	r.asked = append(r.asked, req.Action())
	return &wire.GetQueueAttributesResponse{}, nil
}

func TestWhoMayNotStartAMoveMakesNobodySearchAllShards(t *testing.T) {
	shards := &recorder{}
	account := iam.Account{ID: "000000000000"}
	g := New(Config{
		Mode: Enforce, Policies: iam.NewCache(account), Backend: shards, Users: users.New(account, slog.New(slog.DiscardHandler)),
	})
	req := &wire.StartMessageMoveTaskRequest{Source: "dead"}
	req.By().Access = &wire.Access{}
	if _, err := g.Do(t.Context(), req); err == nil || err.Code != wire.AccessDenied || !slices.Equal(shards.asked, []string{"GetQueueAttributes"}) {
		t.Errorf("%v, after %q", err, shards.asked)
	}
}

// A Deny with a mistake in its Resource would not deny. A template may attach one policy to several queues, with a statement for each.
func TestAPolicyThatIsOnlyAboutOtherQueuesIsRefusedUnlessItIsThere(t *testing.T) {
	const statement = `{"Effect":"Deny","Principal":"*","Action":"sqs:*","Resource":"arn:aws:sqs:us-east-1:000000000000:`
	mistaken, shared := `{"Statement":`+statement+`Jobs"}}`, `{"Statement":[`+statement+`jobs"},`+statement+`more"}]}`
	account := iam.Account{ID: "000000000000", Region: "us-east-1"}
	for _, c := range []struct {
		stored, policy string
		refused        bool
	}{{"", mistaken, true}, {shared, mistaken, true}, {mistaken, mistaken, false}, {"", shared, false}} {
		g := New(Config{Mode: Enforce, Unsigned: true, Policies: iam.NewCache(account), Backend: queueWith(c.stored)})
		set := wire.Pairs{{Name: wire.AttrPolicy, Value: c.policy}}
		for _, req := range []wire.Request{
			&wire.CreateQueueRequest{QueueName: "jobs", Attributes: set},
			&wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: "jobs"}, Attributes: set},
		} {
			req.By().Access = &wire.Access{}
			_, err := g.Do(t.Context(), req)
			if (err != nil) != c.refused || err != nil && !strings.Contains(err.Text, "no statement has the Resource arn:aws:sqs:us-east-1:000000000000:jobs") {
				t.Errorf("%s of %s, where there is %q: %v", req.Action(), c.policy, c.stored, err)
			}
		}
		if fault := g.PolicyWarning("jobs", c.policy); (fault != "") != (c.policy == mistaken) {
			t.Errorf("%s: the fault is %q", c.policy, fault)
		}
	}
}

// queueWith is a backend whose queue has a policy.
type queueWith string

func (q queueWith) Do(context.Context, wire.Request) (wire.Response, *wire.Error) {
	return &wire.GetQueueAttributesResponse{Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: string(q)}}}, nil
}
