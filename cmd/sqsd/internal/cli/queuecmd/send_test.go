package queuecmd

import "testing"

func TestZeroDelayOverridesTheDelayOfTheQueue(t *testing.T) {
	s := startFileServer(t)
	s.run(t, "create", "jobs", "--set", "DelaySeconds=900")
	s.run(t, "send", "jobs", "later")
	s.run(t, "send", "jobs", "at-once", "--delay", "0")

	s.wantSaid(t, true, "queue peek jobs --state visible", "at-once")
	s.wantSaid(t, true, "queue peek jobs --state delayed", "later")
}
