package queuecmd

import (
	"testing"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/wire"
)

func TestSubscriberMustBeAQueue(t *testing.T) {
	for given, want := range map[string]bool{
		"jobs": true, localQueue + "jobs": true, "http://sqsd.test/jobs": true, "http://other.test/queue/jobs": true,
		"https://other.test/000000000000/jobs": true, "http://other.test/queue/us-east-1/000000000000/jobs": true,

		"https://other.test/hooks/jobs": false, "https://other.test/jobs/": false, "https://other.test/hooks/12/jobs": false,
		"https://other.test/api/queue/jobs": false, "http://sqsd.test:1/jobs": false, "https://other.test/111111111111/jobs": false,
	} {
		s := &session{Target: adminclient.Target{Endpoint: "http://sqsd.test"}, references: cmdkit.References{}}
		if err := s.checkSubscriber(new(localTopic+"t"), succeeded(s.references.Resolve(wire.QueueKind, given))); (err == nil) != want {
			t.Errorf("%s: got %v, want acceptance %t", given, err, want)
		}
	}
}
