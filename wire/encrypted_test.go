package wire

import "testing"

// looksSealed is a body that a client makes up: it says of itself that it is empty and a duplicate of nothing.
var looksSealed = string(EncryptedHeader{ContentID: "id"}.Append(nil)) + "body"

func TestNoClientCanSendWhatLooksSealed(t *testing.T) {
	o := NewMessage{MessageBody: looksSealed, MessageGroupID: "g"}
	for _, name := range []string{"q", "q.fifo"} {
		ref := QueueRef{Name: name}
		if err := Validate(&SendMessageRequest{QueueRef: ref, NewMessage: o}); err == nil || err.Code != InvalidMessageContents {
			t.Errorf("%s: a message is answered %v", name, err)
		}
		batch := &SendMessageBatchRequest{QueueRef: ref, Entries: []SendMessageBatchEntry{{ID: "a", NewMessage: o}}}
		if err := Validate(batch); err == nil && batch.Entries[0].Err == nil {
			t.Errorf("%s: a batch is taken", name)
		}
	}
}

func TestABatchIsAsLongAsItIsAndNotAsItSays(t *testing.T) {
	long := looksSealed + string(make([]byte, MaxMessageBytes))
	batch := &SendMessageBatchRequest{Entries: []SendMessageBatchEntry{{ID: "a", NewMessage: NewMessage{MessageBody: long}}}}
	if err := Validate(batch); err == nil || err.Code != BatchRequestTooLong {
		t.Errorf("it is answered %v", err)
	}
}

func FuzzCutSealedHead(f *testing.F) {
	f.Add(looksSealed)
	f.Add("\x01\x00\x00\x00\x00\xff")
	f.Fuzz(func(t *testing.T, body string) {
		switch head, rest, ok := ParseEncryptedHeader(body); {
		case !ok && rest != body:
			t.Errorf("%q is not encrypted, but was parsed", body)
		case ok && string(head.Append(nil))+rest != body:
			t.Errorf("%q was split into %+v and %q", body, head, rest)
		case ok && isText(body):
			t.Errorf("a client may send %q", body)
		}
	})
}
