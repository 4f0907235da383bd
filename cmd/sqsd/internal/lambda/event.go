// Package lambda implements the contract between an SQS trigger and a Lambda function: the event, and the meaning of the response. The
// worker and the test packages of all languages share it.
package lambda

import (
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

const (
	// MaxBatchSize is the largest batch without a batching window, and Lambda's default.
	MaxBatchSize = 10
	// MaxPayloadBytes is Lambda's limit for the event and for the response of a synchronous invocation.
	MaxPayloadBytes = 6 << 20
)

// InvokePath returns the unescaped path of the Invoke API for a function.
func InvokePath(function string) string { return "/2015-03-31/functions/" + function + "/invocations" }

type record struct {
	MessageID              string               `json:"messageId"`
	ReceiptHandle          string               `json:"receiptHandle"`
	Body                   string               `json:"body"`
	Attributes             wire.Pairs           `json:"attributes"`
	MessageAttributes      map[string]attribute `json:"messageAttributes"`
	MD5OfMessageAttributes string               `json:"md5OfMessageAttributes,omitempty"`
	MD5OfBody              string               `json:"md5OfBody"`
	EventSource            string               `json:"eventSource"`
	EventSourceARN         string               `json:"eventSourceARN"`
	Region                 string               `json:"awsRegion"`
}

type attribute struct {
	StringValue      string    `json:"stringValue,omitempty"`
	BinaryValue      []byte    `json:"binaryValue,omitempty"`
	StringListValues [0]string `json:"stringListValues"`
	BinaryListValues [0]string `json:"binaryListValues"`
	DataType         string    `json:"dataType"`
}

// Event encodes the first n messages: as many as fit into [MaxPayloadBytes]. The first always does.
func Event(queueARN string, messages []wire.Message) (event []byte, n int) {
	const start, end = `{"Records":[`, `]}`
	event = []byte(start)

	for ; n < len(messages); n++ {
		next := encodeRecord(queueARN, &messages[n])
		if n > 0 {
			if len(event)+len(",")+len(next)+len(end) > MaxPayloadBytes {
				break
			}
			event = append(event, ',')
		}
		event = append(event, next...)
	}

	return append(event, end...), n
}

func encodeRecord(queueARN string, m *wire.Message) []byte {
	region, _, _, _ := wire.ParseARN(queueARN)
	r := record{
		MessageID: m.MessageID, ReceiptHandle: m.ReceiptHandle, Body: m.Body, Attributes: m.Attributes.Without(wire.AttrRetentionStart),
		MessageAttributes: map[string]attribute{}, MD5OfMessageAttributes: m.MD5OfMessageAttributes, MD5OfBody: m.MD5OfBody,
		EventSource: "aws:sqs", EventSourceARN: queueARN, Region: region,
	}
	for _, a := range m.MessageAttributes {
		r.MessageAttributes[a.Name] = attribute{StringValue: a.StringValue, BinaryValue: a.BinaryValue, DataType: a.DataType}
	}

	// These options rule out every error.
	encoded, _ := json.Marshal(&r, json.Deterministic(true), jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	return encoded
}
