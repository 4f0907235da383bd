package console

import (
	"context"
	"crypto/rand"
	"net/http"
	"slices"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/wire"
)

// publishPage is the form for a message to a topic, and the result of its dry run.
type publishPage struct {
	*topicHead
	messageForm
	Subject  string
	IsDryRun bool
	Outcomes []outcome // the worst first
}

// outcome is the subscriptions for which a dry run has the same result.
type outcome struct {
	Name     copies.Outcome
	Verdicts []copies.Verdict
}

// MayDryRun reports whether the caller may read the filter policies, which a dry run reveals.
func (h *topicHead) MayDryRun() bool {
	return h.May("GetSubscriptionAttributes") ||
		!slices.ContainsFunc(h.Subscriptions, func(s copies.Subscription) bool { return s.FilterPolicy != "" })
}

func publish(v *visit, h *topicHead) page {
	f := &publishPage{topicHead: h, messageForm: messageForm{ForTopic: true}, Subject: v.PostFormValue("subject")}
	p := page{template: "publish", title: h.Name, data: f}
	if v.Method != http.MethodPost {
		if h.FIFO {
			f.Dedup = rand.Text() // prevents deduplication
		}
		return p
	}

	if isComplete := f.read(v.Request); !isComplete {
		return p
	}
	m, err := f.message()
	if err != nil {
		return p.withError(err)
	}

	req := &wire.PublishRequest{TopicRef: h.ref(), Entries: []wire.PublishEntry{{NewMessage: *m}}}
	req.Entries[0].DelaySeconds = wire.OptInt{} // topics have no delays
	req.Entries[0].SetSubject(f.Subject)
	if v.isPreview() {
		return p.withError(v.dryRun(f, req))
	}

	err = v.doSend(req, h.next)
	p.next = "topic?done=published&name=" + h.Name
	return p.withError(err)
}

// dryRun predicts the outcome of a request for each subscription.
func (v *visit) dryRun(f *publishPage, req *wire.PublishRequest) *wire.Error {
	if err := wire.Validate(req); err != nil {
		return err
	}

	if err := v.scans.Acquire(v.Context()); err != nil {
		return err
	}
	defer v.scans.Release()
	if err := v.readFilters(f.topicHead); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(v.Context(), scanTimeout)
	defer cancel()
	verdicts, err := f.DryRun(ctx, req, func() wire.Pairs { return v.attributesOf(f.topicHead) })
	if err != nil {
		return asAPIError(err)
	}

	f.IsDryRun = true
	for _, name := range []copies.Outcome{copies.Dropped, copies.DeadLettered, copies.Filtered, copies.Delivered} {
		if same := slices.DeleteFunc(slices.Clone(verdicts), func(v copies.Verdict) bool { return v.Outcome != name }); len(same) > 0 {
			f.Outcomes = append(f.Outcomes, outcome{name, same})
		}
	}
	return nil
}

// attributesOf implements [copies.Attributes].
func (v *visit) attributesOf(h *topicHead) wire.Pairs {
	resp, err := v.do(&wire.GetTopicAttributesRequest{TopicRef: h.ref()})
	if err != nil {
		return nil
	}
	return append(wire.Pairs{}, resp.(*wire.PairsResponse).Pairs...) // not nil, even if all are at their defaults
}

// readFilters replaces the truncated filter policies of a topic's status by the whole ones.
func (v *visit) readFilters(h *topicHead) *wire.Error {
	for i := range h.Subscriptions {
		if s := &h.Subscriptions[i]; s.FilterPolicy != "" {
			attributes, err := v.subscriptionAttributes(h, s)
			if err != nil {
				return err
			}
			s.FilterPolicy, _ = attributes.Get(wire.AttrFilterPolicy)
		}
	}
	return nil
}
