package wire

import (
	"slices"
	"testing"
)

func TestServerSetExtensionsAreValidOnlyInBackups(t *testing.T) {
	ref, stale := QueueRef{QueueURL: "q", Name: "q"}, Pairs{{RetryBackoffTag, "some day"}}
	backoff, paused := Pairs{{AttrDelaySeconds, "1"}, {AttrRetryBackoff, "1s"}}, Pairs{{AttrPaused, "true"}}
	for _, req := range []Request{
		&CreateQueueRequest{QueueName: "q", Attributes: backoff}, &CreateQueueRequest{QueueName: "q", Attributes: paused},
		&CreateQueueRequest{QueueName: "q", Tags: stale}, &TagQueueRequest{QueueRef: ref, Tags: stale},
		&SetQueueAttributesRequest{QueueRef: ref, Attributes: backoff},
	} {
		content := func() (all Pairs) {
			attributes, tags := queueDefinition(req)
			for _, pairs := range []*Pairs{attributes, tags} {
				if pairs != nil {
					all = append(all, *pairs...)
				}
			}
			return all
		}
		before := content()
		if Validate(req) == nil {
			t.Errorf("%s %v is accepted from a client", req.Action(), before)
		}
		if err := ValidateStored(req); err != nil || !slices.Equal(content(), before) {
			t.Errorf("%s %v from a backup: got %v, %v", req.Action(), before, content(), err)
		}
	}
}

func TestBackupWithInvalidExtensionIsRejected(t *testing.T) {
	for _, name := range []string{AttrPaused, AttrRetryBackoff} {
		if ValidateStored(&CreateQueueRequest{QueueName: "q", Attributes: Pairs{{name, "soon"}}}) == nil {
			t.Errorf("%s is not validated", name)
		}
	}
}
