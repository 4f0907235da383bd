package cmdkit

import (
	"testing"

	"sqsd/wire"
)

func TestEndpointOfAQueueURL(t *testing.T) {
	for given, want := range map[string]string{
		"http://a:1/000000000000/jobs": "http://a:1", "https://a/base/000000000000/jobs/": "https://a/base", "a:1/queue/jobs": "a:1",
		"http://a/jobs": "http://a", "http://queue/jobs": "http://queue",

		"jobs": "", "/000000000000/jobs": "", "000000000000/jobs": "", "/queue/jobs": "", "/jobs": "",
		"arn:aws:sqs:us-east-1:000000000000:jobs": "",
	} {
		if ref, err := ParseReference(wire.QueueKind, given); err != nil || ref.Endpoint() != want {
			t.Errorf("%s: got %q, %v, want %q", given, ref.Endpoint(), err, want)
		}
	}
}
