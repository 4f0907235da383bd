package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

func TestTopicMessageKeepsAttributes(t *testing.T) {
	n := wire.Notification{TopicARN: "arn:aws:sns:r:000000000000:news", SubscriptionID: "s", MessageID: "m", SignatureVersion: "1"}
	want := &queue.BackupMessage{Queue: "jobs", ID: "id", Body: "x", System: wire.WithNotification(nil, n.Encode())}
	for i := range wire.MaxPublishAttributes {
		want.Attributes = append(want.Attributes, wire.MessageAttribute{Name: fmt.Sprintf("a%02d", i), DataType: "String", StringValue: "v"})
	}
	var file bytes.Buffer
	w := &writer{sum: sha256.New()}
	w.out.Reset(io.MultiWriter(&file, w.sum))
	w.line(line{Archive: &Header{Format: newestFormat}})
	w.message(want)
	w.flush()
	w.end.SHA256 = hex.EncodeToString(w.sum.Sum(nil))
	w.line(line{End: &w.end})
	w.flush()

	var got *queue.BackupMessage
	_, err := Read(&file, Visitor{Message: func(m *queue.BackupMessage) error { got = m; return nil }})
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

// encodedAttributes has the layout of the attributes in an encrypted body.
type encodedAttributes wire.MessageAttributes

func (a *encodedAttributes) Code(c *codec.Coder) { c.Attributes((*wire.MessageAttributes)(a)) }

func TestLargestEncryptedCopyIsRestorable(t *testing.T) {
	long := strings.Repeat("x", 200)
	published := wire.NewMessage{MessageAttributes: wire.MessageAttributes{
		{Name: "AWS.Subject", DataType: "String", StringValue: strings.Repeat("\U0001F600", wire.MaxSubjectLength)},
	}}
	for i := range wire.MaxPublishAttributes {
		a := wire.MessageAttribute{Name: fmt.Sprintf("%s%02d", long, i), DataType: "String." + long, StringValue: long}
		published.MessageAttributes = append(published.MessageAttributes, a)
	}

	const saltAndTag = 32
	sealed := wire.EncryptedHeader{Size: wire.MaxMessageBytes}.Append(nil)
	sealed = codec.Append(sealed, (*encodedAttributes)(&published.MessageAttributes))
	sealed = append(sealed, make([]byte, wire.KeyIDLength+saltAndTag+wire.MaxMessageBytes-wire.ContentSize(&published))...)

	if err := check(&queue.BackupMessage{Queue: "jobs", ID: "id", Sealed: sealed}); err != nil {
		t.Errorf("%d bytes: %v", len(sealed), err)
	}
}
