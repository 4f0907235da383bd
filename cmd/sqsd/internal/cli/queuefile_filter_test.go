package cli

import (
	"io"
	"testing"

	"sqsd/wire"
)

func TestApplyUpdatesFilterThatDiffersInLargeID(t *testing.T) {
	current := map[string]string{wire.AttrFilterPolicy: `{"id":[1234567890123456789]}`}
	for policy, want := range map[string]bool{`{"id": [1234567890123456789]}`: false, `{"id":[1234567890123456790]}`: true} {
		updated, applier := false, &topicApplier{out: io.Discard}
		err := applier.reconcile("subscription", current, wire.Pairs{{Name: wire.AttrFilterPolicy, Value: policy}}, func(_, _ *string) error {
			updated = true
			return nil
		})
		if err != nil || updated != want {
			t.Errorf("%s: updated = %t, want %t; error: %v", policy, updated, want, err)
		}
	}
}
