package server

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/testserver"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

func TestQueueFileWarnsOfUnsupportedPolicies(t *testing.T) {
	const rest = `"Principal":"*","Condition":{"StringEquals":{"aws:PrincipalOrgID":"o-1"}}`
	cfg := Config{Queues: filepath.Join(t.TempDir(), "queues.json")}
	cfg.SQS.Account, cfg.SQS.Region = wire.DefaultAccount, "us-east-1"
	if err := os.WriteFile(cfg.Queues, []byte(`[
		{"name":"jobs","attributes":{"Policy":{"Statement":{"Effect":"Allow","Action":"sqs:*",`+rest+`}}}},
		{"topic":"news","attributes":{"Policy":{"Statement":{"Effect":"Deny","Action":"sns:*",`+rest+`}}}}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, cfg.Access = range []auth.Mode{auth.Off, auth.Log, auth.Enforce} {
		var log strings.Builder
		if _, err := readQueues(&cfg, slog.New(slog.NewTextHandler(&log, nil))); err != nil {
			t.Fatal(err)
		}
		for _, part := range []string{"queue=jobs", "grants nothing", "topic=news", "denies every request", "aws:PrincipalOrgID"} {
			if got, want := strings.Contains(log.String(), part), cfg.Access != auth.Off; got != want {
				t.Errorf("--access %s: the log has %q: %t, want %t\n%s", cfg.Access, part, got, want, &log)
			}
		}
	}
}

func TestQueueFileOfAnotherAccountIsAFault(t *testing.T) {
	file := &queuefile.File{Account: iam.Account{ID: wire.DefaultAccount}, Queues: []*queuefile.Definition{{ID: queuefile.ID{Queue: "jobs"}}}}
	loader := queueFileLoader{file: file, logger: slog.New(slog.DiscardHandler)}
	if loader.checkAccount(iam.Account{ID: "111122223333"}) {
		t.Fatal("the file may be applied")
	}
	if faults := loader.faults(); len(faults) != 1 || loader.checkAutoCreate("jobs") == nil {
		t.Errorf("the faults are %q, and the check of auto-creation returns %v", faults, loader.checkAutoCreate("jobs"))
	}
}

// revokingBackend fails the first write of attributes, and sets another client's policy in its place.
type revokingBackend struct {
	wire.Backend
	policy     string
	hasRevoked bool
}

func (b *revokingBackend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	set, isWrite := req.(*wire.SetQueueAttributesRequest)
	if !isWrite || b.hasRevoked {
		return b.Backend.Do(ctx, req)
	}

	b.hasRevoked = true
	attributes := wire.Pairs{{Name: wire.AttrPolicy, Value: b.policy}}
	b.Backend.Do(ctx, &wire.SetQueueAttributesRequest{QueueRef: set.QueueRef, Attributes: attributes})
	return nil, wire.Errorf(wire.ServiceUnavailable, "There is no leader.")
}

func TestRetriedGrantOfQueueFileKeepsALaterRevocation(t *testing.T) {
	const (
		allowAnn = `{"Statement":[{"Effect":"Allow","Principal":{"AWS":"arn:aws:iam::000000000000:user/ann"},"Action":"sqs:SendMessage"}]}`
		list     = "[{name: jobs, attributes: {Policy: '" + allowAnn + "'}}, {topic: news, subscriptions: [{queue: jobs}]}]"
	)
	account := iam.Account{ID: wire.DefaultAccount, Region: "us-east-1"}
	file, err := queuefile.Parse("queues.yaml", list, account, queuefile.Options{})
	if err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		logger := slog.New(slog.DiscardHandler)
		queues, err := testserver.Start(testserver.Config{Account: account.ID, Region: account.Region, Logger: logger})
		if err != nil {
			t.Fatal(err)
		}
		defer queues.Stop()

		backend := &revokingBackend{Backend: queues, policy: strings.Replace(allowAnn, "ann", "bob", 1)}
		loader := &queueFileLoader{file: file, backend: backend, logger: logger, isShared: true}
		loader.makeAll(t.Context())

		jobs, _ := loader.Get(t.Context(), queuefile.ID{Queue: "jobs"}, false)
		policy := jobs.Get(wire.AttrPolicy)
		if !strings.Contains(policy, "user/bob") || len(wire.GrantedTopics(policy)) != 1 {
			t.Errorf("got %s, want bob's policy with the topic's grant", policy)
		}
	})
}
