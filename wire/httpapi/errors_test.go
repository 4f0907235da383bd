package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire"
)

func TestErrorTextsThatClientsMatch(t *testing.T) {
	for want, err := range map[string]*wire.Error{
		"One or more parameters are invalid. Reason: Message must be shorter than 1024 bytes.": wire.CheckMessageSize(
			&wire.NewMessage{MessageBody: text(1025)}, 1024),
		`The input receipt handle "h" is not a valid receipt handle.`: wire.InvalidReceiptHandle("h"),
	} {
		if err == nil || err.Text != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestMissingQueueTextByProtocol(t *testing.T) {
	h := newTestHandler(t, new(fakeBackend), Config{})
	responses := callBoth(t, h, "GetQueueUrl", `{"QueueName":"absent"}`)
	r := httptest.NewRequest(http.MethodGet, "http://sqs.test/?Action=GetQueueUrl&QueueName=absent", nil)
	responses["Query in JSON"] = accepting(h, "application/json", r)
	for protocol, w := range responses {
		want := "The specified queue does not exist for this wsdl version."
		if protocol == "JSON" {
			want = "The specified queue does not exist."
		}
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got %s", protocol, w.Body)
		}
	}
}

func TestEmptyBodyErrorNamesEntry(t *testing.T) {
	full, empty := wire.NewMessage{MessageBody: "b"}, wire.NewMessage{}
	req := &wire.SendMessageBatchRequest{Entries: []wire.SendMessageBatchEntry{{ID: "a", NewMessage: full}, {ID: "b", NewMessage: empty}}}
	if err := wire.Validate(req); err != nil {
		t.Fatal(err)
	}
	if err := req.Entries[1].Err; err == nil || err.Text != "No Value Found for SendMessageBatchRequestEntry.2.MessageBody." {
		t.Errorf("got %v", err)
	}
}

func TestTypeErrorNamesAttribute(t *testing.T) {
	w := post(newTestHandler(t, new(fakeBackend), Config{}), "SetQueueAttributes", sendTo+`"Attributes":{"DelaySeconds":3}}`)
	expectRejection(t, w, wire.Serialization)
	if !strings.Contains(w.Body.String(), "/Attributes/DelaySeconds must be a string") {
		t.Errorf("got %s", w.Body)
	}
}
