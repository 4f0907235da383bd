package queuefile

import (
	"strings"
	"testing"

	"sqsd/wire"
)

func TestWhatIsWrittenIsReadAgain(t *testing.T) {
	attributes := wire.DefaultAttributes(true).With("VisibilityTimeout", "60").With("ContentBasedDeduplication", "true").
		With("ApproximateNumberOfMessages", "7").With("RedrivePolicy", `{"deadLetterTargetArn":"arn:aws:sqs:r:1:b.fifo","maxReceiveCount":4}`)
	tags := wire.Pairs{{Name: "a", Value: "007"}, {Name: "b", Value: "yes"}, {Name: "c", Value: "- x: \n\ty"}, {Name: "d", Value: "True"}}
	var file strings.Builder
	if err := Write(&file, []any{NewEntry("b.fifo", nil, nil), NewEntry("a.fifo", attributes, tags)}); err != nil {
		t.Fatal(err)
	}
	const want = `b.fifo
  FifoQueue: true
a.fifo
  ContentBasedDeduplication: true
  FifoQueue: true
  RedrivePolicy: {"deadLetterTargetArn":"arn:aws:sqs:eu-west-1:123456789012:b.fifo","maxReceiveCount":4}
  VisibilityTimeout: 60
  tag "a": "007"
  tag "b": "yes"
  tag "c": "- x: \n\ty"
  tag "d": "True"
`
	if got := describe(parse("queues.yaml", file.String(), Options{}, nil)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
