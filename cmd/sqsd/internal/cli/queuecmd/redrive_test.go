package queuecmd

import (
	"strings"
	"testing"
)

func TestPipedRedriveHasNoCarriageReturns(t *testing.T) {
	s := startFileServer(t)
	s.run(t, "create", "jobs", "--dead-letter-queue", "failed")
	s.run(t, "send", "failed", "hello")
	if got, _ := s.run(t, "redrive", "failed", "--to", "jobs"); strings.Contains(got, "\r") || !strings.HasSuffix(got, "1 of 1 moved\n") {
		t.Errorf("got %q", got)
	}
}

func TestRedriveRejectsANegativeRate(t *testing.T) {
	s := startFileServer(t)
	s.run(t, "create", "jobs", "--dead-letter-queue", "failed")
	s.run(t, "send", "failed", "hello")
	s.wantSaid(t, false, "queue redrive failed --to jobs --rate=-5 --find hello --dry-run", "--rate for MaxNumberOfMessagesPerSecond")
	s.wantSaid(t, false, "queue redrive failed --to jobs --rate=-5", "--rate for MaxNumberOfMessagesPerSecond")
}
