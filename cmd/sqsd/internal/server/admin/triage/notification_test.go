package triage

import (
	"strings"
	"testing"

	"sqsd/wire"
)

const topicARN, publishedID = "arn:aws:sns:us-east-1:000000000000:news", "0f8fad5b-d9cb-469f-a165-70867728950e"

// topicCopy returns a published message in the envelope that the server builds.
func topicCopy(payload string) *wire.PeekedMessage {
	n := wire.Notification{TopicARN: topicARN, SubscriptionID: "abc", MessageID: publishedID, SignatureVersion: "1"}
	system := wire.WithNotification(nil, n.Encode())[0]
	m := wire.Message{
		Body: payload, Attributes: wire.Pairs{{Name: system.Name, Value: system.StringValue}},
		MessageAttributes: wire.MessageAttributes{
			{Name: "AWS.Subject", DataType: "String", StringValue: "Your receipt"},
			{Name: "blob", DataType: "Binary", BinaryValue: []byte("foo")},
			{Name: "kind", DataType: "String", StringValue: "refund"},
		},
	}
	m.Unwrap()
	return &wire.PeekedMessage{Message: m}
}

func TestFilterMatchesThePayloadOfAnEnvelope(t *testing.T) {
	const payload = `{"order":3,"name":"M\u00fcller"}`
	for find, want := range map[string]bool{
		`"order": 3`: true, "müller": true, "kind=refund": true, "kind (String): refund": true, "receipt": true,
		publishedID[:8]: true, topicARN: true, "TopicArn=" + topicARN: true,

		"unsubscribe": false, "notification": false, "amazonaws": false, "message": false, "subject": false, "string": false, "news": false,
		"1970": false, "0000": false, "d9cb": false, "Zm9v": false, "SequenceNumber=": false,
	} {
		for _, published := range []string{payload, encode(payload), topicCopy(payload).Message.Body} {
			if got := matches(t, find, topicCopy(published)); got != want {
				t.Errorf("filter %q matches %s: %t, want %t", find, published, got, want)
			}
		}
	}
}

func TestParseNotificationIgnoresLayout(t *testing.T) {
	if n := ParseNotification(Decode(topicCopy("paid").Message.Body).Indented()); n == nil || n.Message != "paid" {
		t.Errorf("got %+v", n)
	}
}

func TestFilterSearchesWholeBodyOfInvalidEnvelope(t *testing.T) {
	for old, replacement := range map[string]string{
		"Notification": "timeout", topicARN: "timeout", publishedID: "timeout", "Zm9v": "timeout",
	} {
		m := topicCopy("paid")
		if m.Message.Body = strings.Replace(m.Message.Body, old, replacement, 1); !matches(t, "timeout", m) {
			t.Errorf("no match in %s", m.Message.Body)
		}
	}
}

func TestFilterMatchesExtraEnvelopeFields(t *testing.T) {
	m := topicCopy("paid")
	m.Message.Body = `{"error":"timeout","tries":[3],` + m.Message.Body[1:]
	for find, want := range map[string]bool{"paid": true, `"error": "timeout"`: true, "tries": true, "unsubscribe": false} {
		if got := matches(t, find, m); got != want {
			t.Errorf("filter %q matches: %t, want %t", find, got, want)
		}
	}
}

func TestPublishedIDSelectsEveryCopy(t *testing.T) {
	page := &wire.PeekResponse{Messages: []wire.PeekedMessage{*topicCopy("paid"), {}, *topicCopy("paid")}}
	f, _ := NewFilter("", []string{publishedID}, "")
	plan, err := Peek(func(uint64, int32) (*wire.PeekResponse, error) { return page, nil }).PlanDelete(f)
	if err != nil || len(plan.Selected) != 2 || len(plan.Missing) > 0 {
		t.Errorf("got %+v, %v", plan, err)
	}
}

func TestFilterSeeksIDOnlyIfItsTextCouldStartOne(t *testing.T) {
	for text, want := range map[string]bool{
		publishedID: true, publishedID[:8]: true, "0F8FAD5B-D9": true, publishedID[:7]: false, publishedID + "0": false, "order 4711": false,
	} {
		if f, _ := NewFilter(text, nil, ""); f.SeeksID() != want {
			t.Errorf("%q: got %t", text, !want)
		}
	}
}
