package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// what briefly describes a step.
func (f *failure) what(s *step) string {
	if text := f.topicTexts[s.Commit]; text != "" {
		return text
	}

	switch s.request().(type) {
	case *model.Copy:
		return "split: starts to copy the queue to its new shard"
	case *model.Freeze:
		return "split: freezes the queue for the cutover"
	case *model.Ingest:
		return "split: the new shard takes the queue over"
	case *model.Cutover:
		return "split: the old shard drops the queue"
	case *model.Rollback:
		return "recovery: discards the end of the shard's log"
	case *model.Recover:
		return "recovery: the shard continues from its survivor"
	}

	if f.violation.Message == "" {
		return clip(f.words.plain(s.RequestText), 160)
	}

	switch r := s.request().(type) {
	case *wire.SendMessageRequest:
		return "sends it: " + content(&r.NewMessage)
	case *wire.SendMessageBatchRequest:
		sent, _ := s.response()
		if resp, ok := sent.(*wire.SendMessageBatchResponse); ok {
			return "sends it in a batch: " + batchContent(r, resp, f.violation.Message)
		}
	case *wire.ReceiveMessageRequest:
		return f.receives(s, r)
	case *wire.DeleteMessageRequest:
		return "deletes it with " + f.by(s, r.ReceiptHandle)
	case *wire.ChangeMessageVisibilityRequest:
		return f.hides(s, r.VisibilityTimeout, r.ReceiptHandle)
	case *wire.DeleteMessageBatchRequest:
		for i := range r.Entries {
			if _, known := f.words.deliveries[r.Entries[i].ReceiptHandle]; known {
				return "deletes it in a batch with " + f.by(s, r.Entries[i].ReceiptHandle)
			}
		}
	case *wire.ChangeMessageVisibilityBatchRequest:
		for i := range r.Entries {
			if e := &r.Entries[i]; f.words.deliveries[e.ReceiptHandle].number > 0 {
				text := f.hides(s, e.VisibilityTimeout, e.ReceiptHandle) + ", in a batch"
				if r.Mode != "" {
					text += " with mode " + r.Mode.String()
				}
				return text
			}
		}
	case *wire.UndeleteRequest:
		return "undeletes it"
	case *model.Release:
		return "releases the delivery: its client disconnected"
	case *model.Accept:
		if slices.ContainsFunc(r.Transfers, func(t model.Transfer) bool { return t.MessageID == f.violation.Message }) {
			return "gets its transfer from another shard"
		}
	case *model.Settle:
		return fmt.Sprintf("records the response of shard %d to its transfers", r.To)
	case *model.Tick:
		return "time passes"
	case *wire.PurgeQueueRequest:
		return "purges the queue"
	case *wire.DeleteQueueRequest:
		return "deletes the queue"
	}
	return clip(f.words.plain(s.RequestText), 90)
}

// by names the delivery whose handle is used, and notes if the handle is stale.
func (f *failure) by(s *step, handle string) string {
	text := fmt.Sprintf("the handle of delivery %d", f.words.deliveries[handle].number)
	if queue := s.request().Resource().Name; queue != f.homeQueue {
		text += " in queue " + queue
	}
	if s.Before.Known && s.Before.Handle != "" && s.Before.Handle != handle {
		text += ", which is stale"
	}
	return text
}

// hides describes a visibility change.
func (f *failure) hides(s *step, timeout wire.OptInt, handle string) string {
	if timeout.Value == 0 {
		return "makes it visible with " + f.by(s, handle)
	}
	return fmt.Sprintf("hides it for another %d s with %s", timeout.Value, f.by(s, handle))
}

func (f *failure) receives(s *step, r *wire.ReceiveMessageRequest) string {
	all := s.received()
	for i := range all {
		if all[i].MessageID != f.violation.Message {
			continue
		}

		text := fmt.Sprintf("receives it: delivery %d", f.words.deliveries[all[i].ReceiptHandle].number)
		if s.After.Known && s.After.Fate == spec.InFlight {
			text += ", in flight until " + since(replicated(s.After.Until))
		} else if r.VisibilityTimeout.Set {
			text += fmt.Sprintf(", visibility timeout %d s", r.VisibilityTimeout.Value)
		}
		if others := len(all) - 1; others == 1 {
			text += " (with one other message)"
		} else if others > 1 {
			text += fmt.Sprintf(" (with %d other messages)", others)
		}
		return text
	}

	if len(all) == 0 {
		return "receives nothing"
	}
	return "receives other messages: " + clip(f.words.plain(s.ResponseText), 60)
}

func content(o *wire.NewMessage) string {
	text := fmt.Sprintf("%q", clip(o.MessageBody, 40))
	if o.DelaySeconds.Or(0) > 0 {
		text += fmt.Sprintf(", delayed by %d s", o.DelaySeconds.Value)
	}
	if o.MessageGroupID != "" {
		text += ", group " + o.MessageGroupID
	}
	if o.MessageDeduplicationID != "" {
		text += ", deduplication ID " + clip(o.MessageDeduplicationID, 20)
	}
	return text
}

// batchContent returns the content of the batch entry that became a message.
func batchContent(r *wire.SendMessageBatchRequest, resp *wire.SendMessageBatchResponse, message string) string {
	for i := range resp.Successful {
		for j := range r.Entries {
			if resp.Successful[i].MessageID == message && r.Entries[j].ID == resp.Successful[i].ID {
				return content(&r.Entries[j].NewMessage)
			}
		}
	}
	return ""
}

// responseText describes the outcome of a step for its client.
func (f *failure) responseText(s *step) string {
	resp, err := s.response()
	_, redirected := resp.(*model.Redirect)
	_, stale := resp.(*wire.FiltersResponse)

	text := "ok"
	switch {
	case err != nil:
		text = codeOf(err)
	case stale:
		text = "no effect: the node must evaluate the current filters"
	case redirected:
		text = "redirect to a later shard"
	case resp == nil && (s.commit == nil || s.operation == nil):
		text = ""
	case f.violation.Message == "" && s.request().Resource().Name != "":
		text = clip(f.words.plain(s.ResponseText), 70)
		if r, ok := resp.(*wire.GetQueueAttributesResponse); ok {
			text = "counters " + counters(r.Attributes)
			if value, ok := r.Attributes.Get(f.violation.Attribute); ok {
				text = f.violation.Attribute + " " + value + ", " + text
			}
		}
	}

	if s.operation == nil || !s.operation.Unknown {
		return text
	}
	if text == "" {
		return f.index.outcome(s.operation)
	}
	return text + "; for the client: " + f.index.outcome(s.operation)
}

// state describes the specification's state of the message or queue.
func (f *failure) state(s spec.State) string {
	if !s.Known {
		return ""
	}
	if f.violation.Message == "" {
		return triple(s.Counts)
	}

	text := s.Fate
	switch s.Fate {
	case spec.InFlight:
		text = fmt.Sprintf("in flight until %s, held by %s", since(replicated(s.Until)), f.holder(s))
	case spec.Delayed:
		text = "delayed until " + since(replicated(s.Until))
	case spec.Visible:
		if s.Delivery > 0 {
			text = "visible again"
		}
	}

	if s.Queue != f.homeQueue {
		text += ", in queue " + s.Queue
	}
	return text
}

// holder names the delivery that holds the message.
func (f *failure) holder(s spec.State) string {
	d := f.words.deliveries[s.Handle]
	if d.number == 0 {
		return fmt.Sprintf("delivery %d", s.Delivery)
	}
	return fmt.Sprintf("delivery %d (%s)", d.number, d.client)
}

// triple formats a queue's counters for the table and the timeline.
func triple(c spec.Counts) string {
	return fmt.Sprintf("%d / %d / %d", c.Visible, c.InFlight, c.Delayed)
}

// counters formats the counters of a response as triple does.
func counters(attributes wire.Pairs) string {
	value := func(name string) string { return cmp.Or(inspect.Attribute(attributes, name), "?") }
	return fmt.Sprintf("%s / %s / %s", value(wire.AttrMessages), value(wire.AttrMessagesNotVisible), value(wire.AttrMessagesDelayed))
}

// codeOf returns an error's code without the service prefix.
func codeOf(err *wire.Error) string {
	return strings.TrimPrefix(err.Code.Query(), "AWS.SimpleQueueService.")
}
