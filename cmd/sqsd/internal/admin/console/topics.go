package console

import (
	"crypto/rand"
	"net/http"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/node/iam"
	"sqsd/node/queue"
	"sqsd/wire"
)

// maxTopicRows bounds the list of topics. A search finds the others.
const maxTopicRows = 500

// topicList is the page that lists the topics.
type topicList struct {
	Find    string
	Matches int
	Rows    []admin.Topic
}

// mayOnTopic reports whether policies allow the caller an action on a topic.
func (v *visit) mayOnTopic(action string, t *queue.TopicStatus) bool {
	need := iam.PermissionsFor(action, wire.Topic(t.Name))[0]
	return !v.cfg.Authorizer.Restricts(&v.caller.Caller) || v.cfg.Authorizer.Decide(&v.caller.Caller, need, t.Policy).Allowed()
}

// visibleTopics returns the matching topics that the caller may inspect.
func (v *visit) visibleTopics(matches func(name string) bool) []queue.TopicStatus {
	all, _ := v.cfg.Catalog.Topics(v.Context()) // the frame names unreachable shards
	return slices.DeleteFunc(all, func(t queue.TopicStatus) bool {
		return !matches(t.Name) || !v.mayOnTopic("GetTopicAttributes", &t) || !v.mayOnTopic("ListSubscriptionsByTopic", &t)
	})
}

func (v *visit) describe(topics []queue.TopicStatus) []admin.Topic {
	queues, err := v.watch.queues.get(v.Context())
	cluster, _ := v.checkup.look(v.Context())
	return v.cfg.DescribeTopics(topics, queues, err == nil && len(queues) < maxQueues && len(cluster.Unknown) == 0)
}

func showTopics(v *visit) page {
	find := strings.TrimSpace(v.FormValue("find"))
	all := v.visibleTopics(func(name string) bool { return strings.Contains(strings.ToLower(name), strings.ToLower(find)) })
	list := &topicList{find, len(all), v.describe(all[:min(len(all), maxTopicRows)])}
	return page{template: "topics", title: "Topics", data: list}
}

// topicPage is a topic, with the form that publishes to it.
type topicPage struct {
	admin.Topic
	messageForm
	FIFO                      bool
	MayPublish, MaySeeFilters bool
}

// findTopic returns the topic that a request names, or nil.
func (v *visit) findTopic() *topicPage {
	found := v.visibleTopics(func(name string) bool { return name == v.FormValue("name") })
	if len(found) == 0 {
		return nil
	}
	t := &topicPage{
		Topic: v.describe(found)[0], FIFO: wire.IsFIFO(found[0].Name),
		MayPublish:    v.caller.Rights >= ReadWrite && v.mayOnTopic("Publish", &found[0]),
		MaySeeFilters: v.mayOnTopic("GetSubscriptionAttributes", &found[0]),
	}
	if t.FIFO {
		t.Dedup = rand.Text() // so that the message is no duplicate
	}
	return t
}

var noTopic = failed(http.StatusNotFound, "The topic does not exist, its shard is unreachable, or you do not have permission to view it.")

func showTopic(v *visit) page {
	t := v.findTopic()
	if t == nil {
		return noTopic
	}
	return page{template: "topic", title: t.Name, data: t}
}

func publish(v *visit) page {
	p := showTopic(v)
	t, found := p.data.(*topicPage)
	if !found || v.Method != http.MethodPost {
		return p
	}
	t.read(v.Request)
	m, err := t.message()
	if err == nil {
		_, err = v.do(&wire.PublishRequest{TopicRef: wire.TopicRef{Name: t.Name}, Entries: []wire.PublishEntry{{NewMessage: *m}}})
	}
	p.next = "topic?name=" + t.Name + "&done=published"
	return p.withError(err)
}
