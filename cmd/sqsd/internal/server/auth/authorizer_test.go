package auth

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

// recorder is a backend that records its requests.
type recorder struct{ asked []string }

func (r *recorder) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	r.asked = append(r.asked, req.Action())
	return &wire.GetQueueAttributesResponse{}, nil
}

func TestDeniedMoveTaskDoesNotQueryAllShards(t *testing.T) {
	shards := &recorder{}
	account := iam.Account{ID: "000000000000"}
	g := New(Config{
		Mode: Enforce, Policies: iam.NewCache(account), Backend: shards, Users: users.New(account, slog.New(slog.DiscardHandler)),
	})
	req := &wire.StartMessageMoveTaskRequest{Source: "dead"}
	req.By().Access = &wire.Access{}
	_, err := g.Do(t.Context(), req)
	if err == nil || err.Code != wire.AccessDenied || !slices.Equal(shards.asked, []string{"GetQueueAttributes"}) {
		t.Errorf("%v, after %q", err, shards.asked)
	}
}

// A mistyped Resource disables a Deny, so it needs a warning. It is not an error, because templates share policies between queues.
func TestPolicyThatCoversOnlyOtherQueuesIsAcceptedWithAWarning(t *testing.T) {
	const statement = `{"Effect":"Deny","Principal":"*","Action":"sqs:*","Resource":"arn:aws:sqs:us-east-1:000000000000:`
	account := iam.Account{ID: "000000000000", Region: "us-east-1"}
	g := New(Config{Mode: Enforce, Unsigned: true, Policies: iam.NewCache(account), Backend: &recorder{}})
	for policy, warns := range map[string]bool{
		`{"Statement":` + statement + `Jobs"}}`:                           true,
		`{"Statement":[` + statement + `jobs"},` + statement + `more"}]}`: false,
	} {
		req := &wire.CreateQueueRequest{QueueName: "jobs", Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}}}
		req.Access = &wire.Access{}
		if _, err := g.Do(t.Context(), req); err != nil {
			t.Errorf("%s: %v", policy, err)
		}
		got := g.PolicyWarning(wire.Queue("jobs"), policy)
		if strings.Contains(got, "Resource arn:aws:sqs:us-east-1:000000000000:jobs") != warns {
			t.Errorf("%s: the warning is %q", policy, got)
		}
	}
}

func TestDenialIsRetryableWhileTheModeIsInDoubt(t *testing.T) {
	account := iam.Account{ID: "000000000000"}
	g := New(Config{
		Mode: Enforce, inDoubt: true, Policies: iam.NewCache(account), Users: users.New(account, slog.New(slog.DiscardHandler)),
	})
	for _, req := range []wire.Request{
		&wire.ListQueuesRequest{}, &wire.CreateQueueRequest{QueueName: "q", Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: "{"}}},
		&wire.PurgeQueueRequest{QueueRef: wire.QueueRef{Name: "q"}}, // it must not reach the queue's policy, which could allow anyone
	} {
		req.By().Access = &wire.Access{}
		if _, err := g.Do(t.Context(), req); err == nil || err.Reason() != wire.ReasonNodeSettings {
			t.Errorf("%s: got %v", req.Action(), err)
		}
	}
}

// The copy waits, so a report that it was dropped would invite a duplicate.
func TestDeniedCopyIsNotReportedAsDroppedWhileTheModeIsInDoubt(t *testing.T) {
	if got := New(Config{Mode: Enforce, inDoubt: true}).CopyRules(0).Enforcement; got != copies.Possible {
		t.Errorf("enforcement is %v, want %v", got, copies.Possible)
	}
}

func TestDenyThatCannotMatchIsAcceptedOnlyIfItIsStored(t *testing.T) {
	const policy = `{"Statement":{"Effect":"Deny","Action":"sqs:*","Principal":{"AWS":"arn:aws:iam::000000000000:users/shop"}}}`
	for stored, wantAccepted := range map[string]bool{policy: true, "": false} {
		leader := &lenientLeader{policy: stored}
		a := Operator{New(Config{Mode: Enforce, Policies: iam.NewCache(testAccount), Users: operatorRegistry(t), Backend: leader})}

		_, err := a.Do(t.Context(), &wire.CreateQueueRequest{QueueName: "jobs", Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}}})
		if leader.executed != wantAccepted || (err == nil) != wantAccepted {
			t.Errorf("with the stored policy %q: executed %t, error %v", stored, leader.executed, err)
		}
	}
}

func TestDenialByAnUnparsablePolicyNamesTheElementAndItsReplacement(t *testing.T) {
	const policy = `{"Statement":{"Effect":"Deny","Principal":"*","Action":"sqs:*","Condition":{"Bool":{"aws:PrincipalIsAWSService":false}}}}`
	got := copyReason(iam.NewCache(testAccount).DecideCopy("events", "jobs", policy, time.Time{}))
	const want = "the resource-based policy denies everything, because it cannot be parsed: statement 1: the condition key"
	if !strings.HasPrefix(got, want) || !strings.Contains(got, "aws:SourceArn") {
		t.Errorf("the reason is %q", got)
	}
}
