package queue

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func TestExtractorDerivesCorrectMessageIDAfterDuplicateInBatch(t *testing.T) {
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	at := Stamp{Time: 1000, Seed: [16]byte{1}, Limits: DefaultLimits(), Format: byte(codec.FormatDerivedIDs)}
	batch := &wire.SendMessageBatchRequest{QueueRef: wire.QueueRef{Name: "q.fifo"}}
	for _, body := range []string{"twice", "twice", "last"} {
		message := wire.NewMessage{MessageBody: body, MessageGroupID: "g", MessageDeduplicationID: body}
		batch.Entries = append(batch.Entries, wire.SendMessageBatchEntry{NewMessage: message})
	}
	m.Begin(at)
	m.Apply(&wire.CreateQueueRequest{QueueName: batch.Name, Attributes: wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}}, false)
	want := m.Apply(batch, true).Response.(*wire.SendMessageBatchResponse).Successful[2].MessageID

	var x extractor
	x.beginEntry(at)
	if found := x.extract(m, 2, batch); len(found) != 2 || found[1].record.id.String() != want {
		t.Errorf("extracted %+v, want two messages, the last with ID %s", found, want)
	}
}
