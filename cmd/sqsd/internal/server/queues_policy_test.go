package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/auth"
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
