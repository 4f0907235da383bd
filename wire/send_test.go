package wire

import (
	"reflect"
	"testing"
)

func containsMessage(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice:
		return containsMessage(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if containsMessage(t.Field(i).Type) {
				return true
			}
		}
	}
	return t == reflect.TypeFor[NewMessage]()
}

// A request that has messages but is not a SendRequest would be stored unencrypted.
func TestSendRequestCoversEveryActionWithMessages(t *testing.T) {
	for _, table := range []map[string]Action{actions, topicActions} {
		for name, action := range table {
			req := action.NewRequest()
			if got, want := IsSend(req), containsMessage(reflect.TypeOf(req)); got != want {
				t.Errorf("IsSend(%s) = %v, want %v", name, got, want)
			}
		}
	}
}

func TestMapMessagesEditsACopy(t *testing.T) {
	requests := func(body string) []SendRequest {
		m, rejected := NewMessage{MessageBody: body}, SendMessageBatchEntry{Err: NoSuchQueue()}
		return []SendRequest{
			&SendMessageRequest{NewMessage: m},
			&SendMessageBatchRequest{Entries: []SendMessageBatchEntry{{NewMessage: m}, rejected, {NewMessage: m}}},
			&PublishRequest{Entries: []PublishEntry{{NewMessage: m}, {NewMessage: m}}},
		}
	}
	for i, req := range requests("old") {
		got := req.MapMessages(func(m *NewMessage) { m.MessageBody = "new" })
		if !reflect.DeepEqual(got, requests("new")[i]) || !reflect.DeepEqual(req, requests("old")[i]) {
			t.Errorf("%s: the copy is %+v and the original is %+v", req.Action(), got, req)
		}
	}
}
