package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

func allSettings() wire.Pairs {
	return pairs(wire.DeliveryRateTag, "14/s", wire.MaxInFlightTag, "20", wire.RetryBackoffTag, "10m")
}

// pausedBackup has a paused queue "q" with a retry backoff, both delivery limits and a message.
func pausedBackup(t *testing.T) (file []byte, content string) {
	source, ref := newTestCluster(t, 2), wire.QueueRef{Name: "q"}
	source.fill("q", 1)
	source.do(&wire.TagQueueRequest{QueueRef: ref, Tags: allSettings()})
	source.do(&wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: "true"}}})
	return source.backup(Options{}, 0, 1), source.content(0, 1)
}

func TestImportReportsTheQueuesThatItPauses(t *testing.T) {
	file, content := pausedBackup(t)
	c := newTestCluster(t, 2)
	got := c.restore(file, Selection{})
	if !strings.Contains(fmt.Sprint(got.Warnings), "run sqsd queue resume q") || c.content(0, 1) != content {
		t.Errorf("reported %+v, and restored %s", got, c.content(0, 1))
	}
}

func TestImportedPauseEndsOnTimeIfQueueTimeIsAhead(t *testing.T) {
	for _, lead := range []struct{ source, target time.Duration }{{5 * day, 0}, {0, 5 * day}, {5 * day, 5 * day}} {
		source, target, ref := newTestCluster(t, 2), newTestCluster(t, 2), wire.QueueRef{Name: "q"}
		source.lead, target.lead = lead.source, lead.target
		source.fill("q", 0)
		source.do(&wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: pairs(wire.AttrPaused, "1h")})
		target.restore(source.backup(Options{}, 0, 1), Selection{})
		for _, after := range []time.Duration{59 * time.Minute, time.Hour} {
			target.now = source.now.Add(after)
			attributes := target.do(&wire.GetQueueAttributesRequest{QueueRef: ref}).(*wire.GetQueueAttributesResponse).Attributes
			if until, isPaused := attributes.Get(wire.AttrPaused); isPaused != (after < time.Hour) {
				t.Errorf("leads of %v and %v: after %v, the pause is %q", lead.source, lead.target, after, until)
			}
		}
	}
}

func TestMessagesInBackoffAreNotASetting(t *testing.T) {
	c, ref := newTestCluster(t, 2), wire.QueueRef{Name: "q"}
	c.fill("q", 1)
	c.do(&wire.TagQueueRequest{QueueRef: ref, Tags: allSettings()})
	c.do(&wire.ReceiveMessageRequest{QueueRef: ref, VisibilityTimeout: wire.Int(0)})
	file := c.backup(Options{}, 0, 1)
	if got := c.restore(file, Selection{}); len(got.Differences) > 0 || strings.Contains(string(file), wire.AttrMessagesInBackoff) {
		t.Errorf("reported %+v for the backup %s", got, file)
	}
}

func TestOverwriteTurnsOffASetting(t *testing.T) {
	c, ref := newTestCluster(t, 2), wire.QueueRef{Name: "q"}
	c.fill("q", 0)
	c.do(&wire.TagQueueRequest{QueueRef: ref, Tags: pairs(wire.DeliveryRateTag, "off")})
	file := c.backup(Options{}, 0, 1)
	c.do(&wire.TagQueueRequest{QueueRef: ref, Tags: pairs(wire.DeliveryRateTag, "1/h")})
	c.restore(file, Selection{OverwriteSettings: true})
	attributes := c.do(&wire.GetQueueAttributesRequest{QueueRef: ref}).(*wire.GetQueueAttributesResponse).Attributes
	if rate, isSet := attributes.Get(wire.AttrDeliveryRate); isSet {
		t.Errorf("the rate is still %q", rate)
	}
}
