package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/wire"
)

// publication is the published message that a violation concerns. Each copy has an ID of its own, so copies are recognized by their body,
// which simulated clients never reuse for another message. Without a body it stands for all messages of its topic, and without a topic
// for those of all topics.
type publication struct {
	topic wire.Resource
	body  string
	ids   []string // the IDs that the topic assigned; several if a client retried
}

// covers reports whether a request is for the publication's topic.
func (p *publication) covers(r wire.Request) bool {
	return p.topic.Name == "" || r.Resource() == p.topic
}

// isCopy reports whether a transfer is a copy of the publication.
func (p *publication) isCopy(t model.Transfer) bool {
	return p.topic.Name == "" || slices.Contains(p.ids, t.MessageID)
}

// publication returns the published messages that the violation concerns, as narrowly as it names them, or nil.
func (f *failure) publication() *publication {
	v := f.violation
	if p := findPublication(f.history, v.Message); p != nil {
		return p
	}

	p := &publication{topic: wire.ResourceOf(v.Queue)}
	if p.topic.Kind != wire.TopicKind {
		if v.Guarantee != model.FanOut {
			return nil
		}
		return &publication{}
	}

	for _, c := range f.history.Commits {
		if resp, ok := c.Response.(*wire.PublishResponse); ok && p.covers(c.Request) {
			for _, m := range resp.Messages {
				p.ids = append(p.ids, m.MessageID)
			}
		}
	}
	return p
}

// findPublication returns the publication with an ID, or whose copy has that ID. It returns nil for any other message.
func findPublication(h *model.History, id string) *publication {
	bodies := map[string]string{}
	byBody := map[string]*publication{}

	for i := range h.Commits {
		switch resp := h.Commits[i].Response.(type) {
		case *wire.ReceiveMessageResponse:
			for j := range resp.Messages {
				bodies[resp.Messages[j].MessageID] = resp.Messages[j].Body
			}
		case *wire.PublishResponse:
			req := h.Commits[i].Request.(*wire.PublishRequest)
			for j := range min(len(req.Entries), len(resp.Messages)) {
				body := req.Entries[j].MessageBody
				given := resp.Messages[j].MessageID
				if byBody[body] == nil {
					byBody[body] = &publication{topic: req.Resource(), body: body}
				}
				byBody[body].ids = append(byBody[body].ids, given)
				bodies[given] = cmp.Or(bodies[given], body) // a FIFO topic gives a duplicate the original's ID
			}
		}
	}

	return byBody[bodies[id]]
}

// topicSteps describes the commands that decide where the publication goes and take it there, by their index in the history.
func (f *failure) topicSteps() map[int]string {
	p := f.published
	texts := map[int]string{}
	if p == nil {
		return texts
	}

	subscriptions := map[string]string{}
	arrived := map[copyNumber]bool{}
	for i := range f.history.Commits {
		c := &f.history.Commits[i]
		text := ""
		switch r := c.Request.(type) {
		case *wire.SubscribeRequest:
			if resp, ok := c.Response.(*wire.SubscribeResponse); ok && p.covers(r) {
				subscriptions[resp.ID] = spec.QueueOf(r.Endpoint)
				text = fmt.Sprintf("subscribes queue %s to %v%s", subscriptions[resp.ID], r.Resource(), attributeList(r.Attributes))
			}
		case *wire.SetSubscriptionAttributesRequest:
			if queue := subscriptions[r.ID]; queue != "" {
				text = "changes the subscription of queue " + queue + attributeList(r.Attributes)
			}
		case *wire.UnsubscribeRequest:
			if queue := subscriptions[r.ID]; queue != "" {
				text = "unsubscribes queue " + queue
			}
		case *wire.PublishRequest:
			text = p.publishes(r)
		case *model.Accept:
			text = p.arrives(r, c.At.Shard, arrived)
		case *model.Settle:
			for n := range r.Accepted {
				if r.Copies && arrived[copyNumber{c.At.Shard, r.To, r.First + uint64(n)}] {
					text = fmt.Sprintf("the topic's shard records the response of shard %d", r.To)
				}
			}
		case *wire.ReceiveMessageRequest:
			if resp, ok := c.Response.(*wire.ReceiveMessageResponse); ok && r.Name == f.violation.Queue {
				text = p.receives(resp, f.violation.Message)
			}
		}

		if text != "" {
			texts[i] = text
		}
	}
	return texts
}

// lastArrival returns the last step that brings a copy to the violation's queue, or -1.
func (f *failure) lastArrival() int {
	isCopy := func(t model.Transfer) bool {
		return f.published != nil && t.Target == f.violation.Queue && slices.Contains(f.published.ids, t.MessageID)
	}

	for i, s := range slices.Backward(f.steps) {
		if r, ok := s.request().(*model.Accept); ok && slices.ContainsFunc(r.Transfers, isCopy) {
			return i
		}
	}
	return -1
}

// copyNumber identifies a copy in transit between two shards.
type copyNumber struct {
	from, to uint32
	number   uint64
}

func (p *publication) publishes(r *wire.PublishRequest) string {
	if p.body == "" && p.covers(r) {
		messages := lists.Map(r.Entries, func(e wire.PublishEntry) string { return content(&e.NewMessage) })
		return fmt.Sprintf("publishes to %v: %s", r.Resource(), strings.Join(messages, "; "))
	}

	for i := range r.Entries {
		if m := &r.Entries[i].NewMessage; m.MessageBody == p.body {
			var attributes wire.Pairs
			for _, a := range m.MessageAttributes {
				attributes = append(attributes, wire.Pair{Name: a.Name, Value: clip(a.StringValue, 20)})
			}
			return fmt.Sprintf("publishes it to %v: %s%s", r.Resource(), content(m), attributeList(attributes))
		}
	}
	return ""
}

// arrives describes the copies in a command, and adds them to arrived.
func (p *publication) arrives(r *model.Accept, shard uint32, arrived map[copyNumber]bool) string {
	var queues []string
	for i, t := range r.Transfers {
		if !r.Copies || !p.isCopy(t) {
			continue
		}

		n := copyNumber{r.From, shard, r.First + uint64(i)}
		if p.body == "" {
			t.Target += " of " + short(t.MessageID)
		}
		if arrived[n] {
			t.Target += " (again)"
		}
		queues = append(queues, t.Target)
		arrived[n] = true
	}

	if len(queues) == 0 {
		return ""
	}
	return fmt.Sprintf("shard %d gets a copy for %s", shard, strings.Join(queues, ", "))
}

// receives describes a response that has a copy other than the page's own message.
func (p *publication) receives(resp *wire.ReceiveMessageResponse, own string) string {
	var ids []string
	for i := range resp.Messages {
		if m := &resp.Messages[i]; m.Body == p.body {
			ids = append(ids, short(m.MessageID))
		}
	}

	if len(ids) == 0 || (len(ids) == 1 && ids[0] == short(own)) {
		return ""
	}
	return "receives a copy as message " + strings.Join(ids, " and as message ")
}

func attributeList(attributes wire.Pairs) (text string) {
	for _, a := range attributes {
		text += fmt.Sprintf(", %s=%s", a.Name, clip(a.Value, longest))
	}
	return text
}
