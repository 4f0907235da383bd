package triage

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

// Notification is a message as it was published to a topic. The field names appear in JSON.
type Notification struct {
	TopicARN          string `json:"TopicArn"`
	MessageID         string `json:"MessageId"` // the ID that Publish returned; each copy has its own
	SequenceNumber    string `json:",omitzero"`
	Subject           string `json:",omitzero"`
	Message           string
	MessageAttributes wire.MessageAttributes
	// Added is a JSON object of the members that a consumer added before it resent the envelope, or empty.
	Added string `json:"-"`
}

// snsEnvelope has every member that SNS writes.
type snsEnvelope struct {
	TopicARN          string `json:"TopicArn"`
	MessageID         string `json:"MessageId"`
	MessageAttributes map[string]struct{ Type, Value string }

	Type, SequenceNumber, Subject, Message, Timestamp           string
	SignatureVersion, Signature, SigningCertURL, UnsubscribeURL string

	Added jsontext.Value `json:",embed"` // all other members
}

// ParseNotification returns the content of an SNS envelope, or nil for any other body.
//
// It relies on the body alone, so it also recognizes envelopes that were resent or migrated from AWS.
func ParseNotification(body string) *Notification {
	if !strings.Contains(body, "UnsubscribeURL") { // spares other messages a parse
		return nil
	}

	var e snsEnvelope
	if json.Unmarshal([]byte(body), &e) != nil || e.Type != "Notification" {
		return nil
	}
	if _, _, _, ok := wire.ParseTopicARN(e.TopicARN); !ok || !wire.IsMessageID(e.MessageID) {
		return nil
	}

	n := &Notification{TopicARN: e.TopicARN, MessageID: e.MessageID, SequenceNumber: e.SequenceNumber, Subject: e.Subject, Message: e.Message}
	n.Added = Decode(string(e.Added)).Text
	for _, name := range slices.Sorted(maps.Keys(e.MessageAttributes)) {
		published := e.MessageAttributes[name]
		a := wire.MessageAttribute{Name: name, DataType: published.Type}
		var err error
		if !a.IsBinary() {
			a.StringValue = published.Value
		} else if a.BinaryValue, err = base64.StdEncoding.DecodeString(published.Value); err != nil {
			return nil
		}
		n.MessageAttributes = append(n.MessageAttributes, a)
	}
	return n
}
