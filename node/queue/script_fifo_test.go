package queue

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/cockroachdb/datadriven"

	"sqsd/wire"
)

// assignGroup sets a message's group ID and, for a FIFO queue, its deduplication ID.
func assignGroup(queue string, o *wire.NewMessage, args scriptArgs) {
	if !wire.IsFIFO(queue) {
		if o.MessageGroupID = args.text("group"); o.MessageGroupID == "each" {
			o.MessageGroupID = o.MessageBody
		}
		return
	}
	o.MessageBody, o.MessageDeduplicationID, _ = strings.Cut(o.MessageBody, ":")
	if o.MessageDeduplicationID == "" {
		o.MessageDeduplicationID = o.MessageBody
	}
	if dedup := args.text("dedup"); dedup != "" {
		o.MessageDeduplicationID = dedup
	}
	if o.MessageDeduplicationID == "-" {
		o.MessageDeduplicationID = ""
	}
	o.MessageGroupID = args.text("group")
	if o.MessageGroupID == "" {
		o.MessageGroupID = o.MessageBody[:1]
	}
}

// sendGroups sends numbered messages, each to a group of its own, in one entry.
func (s *script) sendGroups(d *datadriven.TestData) string {
	s.begin()
	for i := range wantNumber(s.t, d) {
		req := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: d.CmdArgs[0].Key}}
		req.MessageBody = strconv.Itoa(i + 1)
		req.MessageGroupID, req.MessageDeduplicationID = req.MessageBody, req.MessageBody
		s.machine.Apply(req, false)
	}
	s.machine.Flush()
	s.check()
	return "ok\n"
}

// describeSent returns the sequence number of a FIFO send if the command has the word "shown". It also checks that a sequence number always
// comes with the same message ID.
func (s *script) describeSent(args scriptArgs, v *wire.SendMessageResponse) string {
	if v.SequenceNumber == "" {
		return ""
	}
	id, _ := s.machine.Lookup(args.name(0))
	name := fmt.Sprintf("queue %d, message %s", id, v.SequenceNumber)
	if before, known := s.handles[name]; known && before != v.MessageID {
		return fmt.Sprintf("message %s has changed its ID\n", v.SequenceNumber)
	}
	s.handles[name] = v.MessageID
	if args.name(1) != "shown" {
		return ""
	}
	return v.SequenceNumber + "\n"
}

// describeGroup prints the FIFO-specific attributes of a message.
func describeGroup(out *strings.Builder, v *wire.Message) {
	for _, name := range []string{"MessageGroupId", "MessageDeduplicationId", "SequenceNumber"} {
		value, _ := v.Attributes.Get(name)
		fmt.Fprintf(out, ", %s", value)
	}
}
