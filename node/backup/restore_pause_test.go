package backup

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

// pausedBackup has a paused queue "q" with a retry backoff and a message.
func pausedBackup(t *testing.T) (file []byte, content string) {
	source, ref := newTestCluster(t, 2), wire.QueueRef{Name: "q"}
	source.fill("q", 1)
	source.do(&wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{{Name: wire.RetryBackoffTag, Value: "10s"}}})
	source.do(&wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: "true"}}})
	return source.backup(whole, 0, 1), source.content(0, 1)
}

func TestImportReportsTheQueuesThatItPauses(t *testing.T) {
	file, content := pausedBackup(t)
	c := newTestCluster(t, 2)
	got := c.restore(file, Selection{})
	if !strings.Contains(fmt.Sprint(got.Warnings), "run sqsd queue resume q") || c.content(0, 1) != content {
		t.Errorf("reported %+v, and restored %s", got, c.content(0, 1))
	}
}

func TestOlderFormatImportsAQueueWithoutItsPauseAndBackoff(t *testing.T) {
	file, _ := pausedBackup(t)
	c := newTestCluster(t, 2)
	c.format = codec.Format5
	got := c.restore(file, Selection{})
	if got.Messages != 1 || !strings.Contains(fmt.Sprint(got.Problems), "a pause needs format 6") ||
		!strings.Contains(fmt.Sprint(got.Warnings), "gets no retry backoff") {
		t.Errorf("reported %+v", got)
	}
}
