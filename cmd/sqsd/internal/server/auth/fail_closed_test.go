package auth

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/wire"
)

var testAccount = iam.Account{ID: "000000000000", Region: "us-east-1"}

// redriveBackend has a dead-letter queue with source queues, and pages their list as a node does.
type redriveBackend struct {
	sources  []string // sorted
	denying  string   // the source whose policy denies SendMessage
	failure  *wire.Error
	failFrom int // first page that returns failure
	pages    int
	executed bool
}

func (b *redriveBackend) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	switch req := req.(type) {
	case *wire.GetQueueAttributesRequest:
		if req.Name != b.denying {
			return &wire.GetQueueAttributesResponse{}, nil
		}
		const deny = `{"Statement":{"Effect":"Deny","Principal":"*","Action":"sqs:SendMessage"}}`
		return &wire.GetQueueAttributesResponse{Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: deny}}}, nil
	case *wire.ListDeadLetterSourceQueuesRequest:
		if b.pages++; b.failure != nil && b.pages >= b.failFrom {
			return nil, b.failure
		}
		rest := b.sources[slices.Index(b.sources, req.After)+1:]
		page := &wire.ListDeadLetterSourceQueuesResponse{QueueURLs: rest[:min(len(rest), int(req.MaxResults.Or(wire.MaxListResults)))]}
		if n := len(page.QueueURLs); n < len(rest) && req.MaxResults.Set {
			page.NextToken = rest[n-1]
		}
		return page, nil
	}
	b.executed = true
	return wire.Empty{}, nil
}

// operatorRegistry knows one user, whose access key OPS has every permission that no queue policy denies.
func operatorRegistry(t *testing.T) *users.Registry {
	t.Helper()
	file := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(file, []byte("[ops]\naws_access_key_id=OPS\naws_secret_access_key=secret\npolicy=operator\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	registry := users.New(testAccount, slog.New(slog.DiscardHandler))
	if err := registry.OpenFile(t.Context(), file); err != nil {
		t.Fatal(err)
	}
	return registry
}

func TestRedriveStartsOnlyIfEveryDestinationWasChecked(t *testing.T) {
	var sources []string
	for i := range 2*wire.MaxListResults + 1 {
		sources = append(sources, fmt.Sprintf("source-%04d", i))
	}
	unavailable := wire.Errorf(wire.ServiceUnavailable, "A shard has no leader.")
	registry := operatorRegistry(t)
	for name, c := range map[string]struct {
		backend redriveBackend
		want    wire.Code
	}{
		"all sources allow it":      {},
		"the first source denies":   {redriveBackend{denying: sources[0]}, wire.AccessDenied},
		"source 1,001 denies":       {redriveBackend{denying: sources[wire.MaxListResults]}, wire.AccessDenied},
		"the last source denies":    {redriveBackend{denying: sources[len(sources)-1]}, wire.AccessDenied},
		"the listing fails":         {redriveBackend{failure: unavailable}, wire.ServiceUnavailable},
		"a later page fails":        {redriveBackend{failure: unavailable, failFrom: 2}, wire.ServiceUnavailable},
		"the queue is yet to exist": {redriveBackend{failure: wire.NoSuchQueue()}, wire.ResourceNotFound},
	} {
		c.backend.sources = sources
		a := New(Config{Mode: Enforce, Policies: iam.NewCache(testAccount), Backend: &c.backend, Users: registry})
		req := &wire.StartMessageMoveTaskRequest{Source: "dead"}
		*req.By() = wire.Caller{Identity: "OPS", Access: &wire.Access{}}
		var got wire.Code
		if _, err := a.Do(t.Context(), req); err != nil {
			got = err.Code
		}
		if got != c.want || c.backend.executed != (c.want == 0) {
			t.Errorf("%s: error code %d, want %d; task started: %t", name, got, c.want, c.backend.executed)
		}
	}
}

// A key can be removed between the signature check and authorization. Its holder must not continue as an anonymous client, to whom
// the Deny statements that name the user do not apply.
func TestKeyRevokedAfterSignatureCheckIsRejected(t *testing.T) {
	backend := &redriveBackend{}
	a := New(Config{Mode: Enforce, Policies: iam.NewCache(testAccount), Backend: backend, Users: operatorRegistry(t)})
	req := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "jobs"}}
	*req.By() = wire.Caller{Identity: "REMOVED", Access: &wire.Access{}}
	if _, err := a.Do(t.Context(), req); err == nil || err.Code != wire.UnrecognizedClient || backend.executed {
		t.Errorf("got %v; executed: %t", err, backend.executed)
	}
}

func TestLeaderCheckFailsClosedOnInvalidOrAmbiguousPolicies(t *testing.T) {
	const (
		allow = `{"Statement":{"Effect":"Allow","Action":"sqs:*","Resource":"*"}}`
		deny  = `{"Statement":{"Effect":"Deny","Action":"sqs:*","Resource":"*"}}`
		open  = `{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:*"}}`
	)
	denyShop := `{"Statement":{"Effect":"Deny","Principal":{"AWS":"` + testAccount.UserARN("shop") + `"},"Action":"sqs:*"}}`
	policy := func(name, text string) string { return fmt.Sprintf(`{"name":%q,"text":%q}`, name, text) }
	for name, c := range map[string]struct {
		policies    []string
		queuePolicy string
		allowed     bool
	}{
		"a policy that allows":           {[]string{policy("p.json", allow)}, "", true},
		"a policy that cannot be parsed": {[]string{policy("p.json", "{")}, open, false},
		"two policies with one name":     {[]string{policy("p.json", allow), policy("p.json", deny)}, "", false},
		"a policy file named admin":      {[]string{policy("admin", deny)}, "", false},
		"a policy file named producer":   {[]string{policy("producer", deny)}, "", false},
		"a request without principal":    {[]string{policy("p.json", allow)}, denyShop, false},
	} {
		registry := users.New(testAccount, slog.New(slog.DiscardHandler))
		registry.Database().Update(queue.Users{Version: 1, Document: `{"users":[{"name":"shop","policies":[` + strings.Join(c.policies, ",") +
			`],"keys":[{"id":"SQSDSHOP","secret":"secret"}]}]}`})
		req := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "jobs"}}
		*req.By() = wire.Caller{Identity: "SQSDSHOP", Access: &wire.Access{}}
		err := LeaderCheck(iam.NewCache(testAccount), registry, req, c.queuePolicy)
		if (err == nil) != c.allowed || (err != nil && err.Code != wire.AccessDenied) {
			t.Errorf("%s: got %v, want allowed: %t", name, err, c.allowed)
		}
	}
}
