package backup

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/wire"
)

func TestImportOmitsAndReportsTagsOverTheLimit(t *testing.T) {
	q, topic := wire.QueueRef{Name: "q"}, wire.TopicRef{Name: "news"}
	tagged := func(messages int, tags wire.Pairs) *testCluster {
		c := newTestCluster(t, 2)
		c.fill(q.Name, messages)
		c.do(&wire.TagQueueRequest{QueueRef: q, Tags: tags})
		c.do(&wire.CreateTopicRequest{Name: topic.Name, Tags: tags})
		return c
	}
	var existing wire.Pairs
	for i := range wire.MaxTags - 1 {
		existing = existing.With(fmt.Sprint("k", i), "new")
	}
	file := tagged(1, wire.Pairs{{Name: "a"}, {Name: "k0", Value: "old"}, {Name: wire.SizeLimitTag, Value: "1000000"}}).backup(Options{}, 0, 1)
	c := tagged(0, existing)
	for _, dryRun := range []bool{true, false} {
		got := c.restore(file, Selection{DryRun: dryRun, OverwriteSettings: true})
		if got.Messages != 1 || strings.Count(fmt.Sprint(got.Warnings), `does not get the backup's tags ["a"]`) != 2 {
			t.Errorf("dry run %t: reported %+v", dryRun, got)
		}
	}
	for _, got := range []wire.Pairs{
		c.do(&wire.ListQueueTagsRequest{QueueRef: q}).(*wire.ListQueueTagsResponse).Tags,
		c.do(&wire.ListTopicTagsRequest{TopicRef: topic}).(*wire.PairsResponse).Pairs,
	} {
		if want := existing.With("k0", "old").With(wire.SizeLimitTag, "1000000"); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("the tags are %v, want %v", got, want)
		}
	}
}

func TestDryRunAcceptsTagsOfMissingTopic(t *testing.T) {
	source := newTestCluster(t, 2)
	source.do(&wire.CreateTopicRequest{Name: "news", Tags: wire.Pairs{{Name: "a"}}})
	if got := newTestCluster(t, 2).restore(source.backup(Options{}, 0, 1), Selection{DryRun: true}); got.Topics != 1 {
		t.Errorf("reported %+v", got)
	}
}
