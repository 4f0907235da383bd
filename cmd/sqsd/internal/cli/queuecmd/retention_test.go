package queuecmd

import (
	"strings"
	"testing"
)

func TestOnlyAShorterRetentionPeriodWarns(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --set MessageRetentionPeriod=1h", "!Warning")
	s.wantSaid(t, true, "queue send jobs m", "-")
	s.wantSaid(t, true, "queue set jobs MessageRetentionPeriod=2h", "!Warning")
	s.wantSaid(t, false, "queue set jobs MessageRetentionPeriod=30", "!Warning")
	stdout, stderr := s.run(t, "set", "jobs", "MessageRetentionPeriod=1m")
	if stdout != "" || !strings.Contains(stderr, "deletes every message older than 60 seconds (the queue has 1 message in all)") {
		t.Errorf("printed %q, and warned %q", stdout, stderr)
	}
	s.wantSaid(t, true, "queue set jobs MessageRetentionPeriod=60", "!Warning")
}

func TestDeadLetterQueueWithAShorterRetentionPeriodWarns(t *testing.T) {
	const remedy = "queue set failed MessageRetentionPeriod=1209600"
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create failed", "failed")
	s.wantSaid(t, true, "queue create jobs --dead-letter-queue failed", "!Warning")
	s.wantSaid(t, true, "queue set jobs MessageRetentionPeriod=14d", remedy)
	s.wantSaid(t, true, "queue create mail --dead-letter-queue failed --set MessageRetentionPeriod=14d", remedy)
	s.wantSaid(t, true, remedy, "!Warning")
	s.wantSaid(t, true, "queue set jobs --dead-letter-queue failed", "!Warning")
}

func TestShorteningADeadLetterQueueNamesItsLongestSource(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --dead-letter-queue failed --set MessageRetentionPeriod=2h", "!Warning")
	s.wantSaid(t, true, "queue create mail --dead-letter-queue failed --set MessageRetentionPeriod=3h", "!Warning")
	s.wantSaid(t, true, "queue set failed MessageRetentionPeriod=3h", "!sooner than")
	s.wantSaid(t, true, "queue set failed MessageRetentionPeriod=1h",
		"for 3600 seconds, so it can delete them sooner than mail would: run sqsd queue set failed MessageRetentionPeriod=21600")
}
