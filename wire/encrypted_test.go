package wire

import "testing"

// forgedBody starts with a client-forged encryption header, which claims a size of 0 and an arbitrary content ID.
var forgedBody = string(EncryptedHeader{ContentID: "id"}.Append(nil)) + "body"

func TestForgedHeaderIsRejected(t *testing.T) {
	o := NewMessage{MessageBody: forgedBody, MessageGroupID: "g"}
	for _, name := range []string{"q", "q.fifo"} {
		ref := QueueRef{Name: name}
		if err := Validate(&SendMessageRequest{QueueRef: ref, NewMessage: o}); err == nil || err.Code != InvalidMessageContents {
			t.Errorf("%s: got %v, want InvalidMessageContents", name, err)
		}
		batch := &SendMessageBatchRequest{QueueRef: ref, Entries: []SendMessageBatchEntry{{ID: "a", NewMessage: o}}}
		if err := Validate(batch); err == nil && batch.Entries[0].Err == nil {
			t.Errorf("%s: the batch entry was accepted", name)
		}
	}
}

func TestBatchSizeIgnoresForgedHeader(t *testing.T) {
	long := forgedBody + string(make([]byte, MaxMessageBytes))
	batch := &SendMessageBatchRequest{Entries: []SendMessageBatchEntry{{ID: "a", NewMessage: NewMessage{MessageBody: long}}}}
	if err := Validate(batch); err == nil || err.Code != BatchRequestTooLong {
		t.Errorf("got %v, want BatchRequestTooLong", err)
	}
}

func FuzzParseEncryptedHeader(f *testing.F) {
	f.Add(forgedBody)
	f.Add("\x01\x00\x00\x00\x00\xff")
	f.Fuzz(func(t *testing.T, body string) {
		switch head, rest, ok := ParseEncryptedHeader(body); {
		case !ok && rest != body:
			t.Errorf("%q is not encrypted, but was parsed", body)
		case ok && string(head.Append(nil))+rest != body:
			t.Errorf("%q was split into %+v and %q", body, head, rest)
		case ok && isText(body):
			t.Errorf("%q parses as encrypted but is also a valid client body", body)
		}
	})
}
