package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/node/queue"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// topicHead is the header that all pages of a topic share.
type topicHead struct {
	copies.Topic
	inspector
	ARN    string
	FIFO   bool
	Tab    string
	next   uint64 // see [queue.TopicStatus]
	rights rights
}

// May reports whether the caller may perform an action on the topic.
func (h *topicHead) May(action string) bool { return h.rights(action, h.Name) }

func (h *topicHead) ref() wire.TopicRef { return wire.TopicRef{TopicARN: h.ARN, Name: h.Name} }

// onTopic renders a page of the topic that a request names.
func onTopic(tab string, render func(*visit, *topicHead) page) func(*visit) page {
	return func(v *visit) page {
		name := v.FormValue("name")
		all, _ := v.topics() // the layout reports unreachable shards
		i := slices.IndexFunc(all, func(t queue.TopicStatus) bool { return t.Name == name })
		if i < 0 {
			return failed(http.StatusNotFound, "The topic does not exist, its shard is unreachable, or you do not have permission to view it.")
		}

		in := v.inspector()
		h := &topicHead{
			Topic: in.describe(all[i]), inspector: in, ARN: v.cfg.ARN(wire.Topic(name)),
			FIFO: wire.IsFIFO(name), Tab: tab, next: all[i].Next, rights: v.rightsFor(wire.Topic(name), all[i].Policy),
		}
		if h.May("GetTopicAttributes") { // the fault quotes the policy
			h.PolicyFault = v.cfg.Authorizer.PolicyWarning(wire.Topic(name), all[i].Policy)
		}
		return render(v, h)
	}
}

// topicPage is a topic with its rates and one page of its subscriptions.
type topicPage struct {
	*topicHead
	pager
	Charts  []chart
	Rows    []*copies.Subscription
	Clients *clientList
}

func showTopic(v *visit, h *topicHead) page {
	matches, pages := search(v, h.Subscriptions, func(s *copies.Subscription) string { return s.Queue + " " + s.DeadLetterQueue })
	slices.SortStableFunc(matches, func(a, b *copies.Subscription) int { return cmp.Compare(urgency(b), urgency(a)) })

	all := v.watch.trend(wire.Topic(h.Name))
	charts := []chart{
		newChart("Messages per second", rateText,
			topicPublished.rates("published", all), topicDelivered.rates("delivered", all), topicFiltered.rates("filtered", all)),
		newChart("Refused copies per second", rateText, topicDeadLettered.rates("dead-lettered", all), topicDropped.rates("dropped", all)),
	}

	clients := v.clientsOf(&httpapi.ClientsRequest{Topic: h.Name})
	return page{template: "topic", title: h.Name, data: &topicPage{h, pages, charts, matches[pages.First:pages.Last], clients}}
}

// urgency ranks subscriptions, so that those in trouble are on the first page.
func urgency(s *copies.Subscription) int {
	switch {
	case s.QueueRefuses() || s.DeadLetterQueueRefuses() || s.StopsTopic():
		return 3
	case len(s.Refusals) > 0:
		return 2
	}
	return min(len(s.Problems), 1)
}

var topicSettings = []setting{
	{Attribute: wire.AttrMaximumMessageSize, Title: "Maximum message size",
		Rule: fmt.Sprintf("Optional. Size of the body and attributes in bytes, %d to %d. The default is %d.",
			wire.MinMaximumMessageSize, wire.MaxMessageBytes, wire.DefaultTopicMessageSize)},
	{Attribute: wire.AttrContentBasedDedup, Title: "Content-based deduplication", Choices: []string{"false", "true"},
		Rule: "A FIFO topic can treat messages that have no deduplication ID as duplicates if their bodies are identical."},
}

// createTopicPage is the form for a new topic.
type createTopicPage struct {
	Name string
	attributeForm
}

func createTopic(v *visit) page {
	f := &createTopicPage{v.PostFormValue("name"), newAttributeForm(topicSettings, nil)}
	p := page{template: "create-topic", title: "Create topic", data: f}
	if v.Method != http.MethodPost {
		return p
	}

	req := &wire.CreateTopicRequest{Name: f.Name, Attributes: f.read(v.Request)}
	if err := removeUnits(req.Attributes); err != nil {
		return p.withError(err)
	}
	if wire.IsFIFO(f.Name) {
		req.Attributes = req.Attributes.With(wire.AttrFIFOTopic, "true")
	}
	existing := wire.TopicRef{TopicARN: v.cfg.ARN(wire.Topic(f.Name)), Name: f.Name}
	err := v.doCreate(req, &wire.GetTopicAttributesRequest{TopicRef: existing})
	p.next = "topic?done=topic-created&name=" + f.Name
	return p.withError(err)
}

// deleteTopicPage asks for the topic's name before it deletes the topic.
type deleteTopicPage struct {
	*topicHead
	Confirmation confirmation
}

func deleteTopic(v *visit, h *topicHead) page {
	f := &deleteTopicPage{h, confirmationOf(wire.Topic(h.Name), "", "")}
	p := page{template: "delete-topic", title: h.Name, data: f}
	if v.Method != http.MethodPost {
		return p
	}
	if _, err := v.do(&wire.DeleteTopicRequest{TopicRef: h.ref()}); err != nil {
		return p.withError(err)
	}
	p.next = "topics?done=topic-deleted" + v.revokeUnused(h, queuesOf(h.Subscriptions...)...)
	return p
}
