package wire

import (
	"encoding/base64"
	"strconv"
	"strings"
	"time"
)

// A queue stores a message from a topic as it was published, and the node that responds to a receive builds the envelope. Replicas
// therefore never need to read the message, which may be encrypted. Two reserved attributes, which clients cannot set, carry the
// envelope's metadata.
const (
	// subjectAttribute is a message attribute, so that it is encrypted with the message.
	subjectAttribute = "AWS.Subject"
	// notificationAttribute is a system attribute with an encoded [Notification]. A raw delivery lacks it.
	notificationAttribute = "AWS.Notification"
)

// Notification is the part of an envelope that is not the publisher's content.
type Notification struct {
	TopicARN, SubscriptionID, MessageID string
	Published                           Time
	// SequenceNumber is set for a FIFO topic, and SignatureVersion for a standard one.
	SequenceNumber, SignatureVersion string
}

// notificationVersion is the first field of an encoded notification. The others follow, separated by spaces.
const notificationVersion = "1"

// Encode returns the notification as queues and backups store it.
func (n *Notification) Encode() string {
	return strings.Join([]string{
		notificationVersion, n.TopicARN, n.SubscriptionID, n.MessageID, strconv.FormatInt(int64(n.Published), 10), n.SequenceNumber,
		n.SignatureVersion,
	}, " ")
}

func parseNotification(text string) (n Notification, ok bool) {
	part := strings.SplitN(text, " ", 8)
	if len(part) != 7 || !isText(text) {
		return n, false
	}

	published, _ := strconv.ParseInt(part[4], 10, 64)
	n = Notification{part[1], part[2], part[3], Time(published), part[5], part[6]}
	_, _, _, ok = ParseTopicARN(n.TopicARN)
	return n, ok && n.Encode() == text
}

// WithNotification returns system attributes that request an envelope, given the result of [Notification.Encode].
func WithNotification(system MessageAttributes, notification string) MessageAttributes {
	return system.with(notificationAttribute, notification)
}

// Unwrap converts a stored, decrypted message into the form that consumers receive. It strips the reserved attributes of a topic's copy
// and, unless the delivery was raw, wraps the body in an SNS envelope.
//
// An envelope keeps the publisher's spelling of a Number, and any other message gets its shortest form. A send is stored in that form, but
// a raw copy cannot be, because its attributes may be encrypted.
func (m *Message) Unwrap() {
	attributes, subject := m.MessageAttributes.cut(subjectAttribute)
	m.MessageAttributes = attributes
	if text, found := m.Attributes.Get(notificationAttribute); found {
		n, _ := parseNotification(text)
		m.Body = n.envelope(subject, m.Body, attributes)
		m.MessageAttributes = nil
		m.Attributes = m.Attributes.Without(notificationAttribute)
	}
	m.MessageAttributes, _ = NormalizeNumbers(m.MessageAttributes)
}

// placeholderSignature is "unsigned" in base64. See "Envelopes" in docs/reference/topics.md.
const placeholderSignature = "dW5zaWduZWQ="

// envelope has the white space of AWS, because some consumers recognize a notification by searching its text.
func (n *Notification) envelope(subject, body string, attributes MessageAttributes) string {
	region, _, _, _ := ParseTopicARN(n.TopicARN)
	host := "https://sns." + region + ".amazonaws.com/"
	b := append(make([]byte, 0, len(body)+1024), '{')

	line := func(indent, name string) {
		if b[len(b)-1] != '{' {
			b = append(b, ',')
		}
		b = append(append(b, '\n'), indent...)
		b = append(appendJSONString(b, name), " : "...)
	}
	member := func(name, value string) {
		if value != "" {
			line("  ", name)
			b = appendJSONString(b, value)
		}
	}

	member("Type", "Notification")
	member("MessageId", n.MessageID)
	member("SequenceNumber", n.SequenceNumber)
	member("TopicArn", n.TopicARN)
	member("Subject", subject)
	line("  ", "Message") // even if it is empty
	b = appendJSONString(b, body)
	member("Timestamp", time.UnixMilli(int64(n.Published)).UTC().Format("2006-01-02T15:04:05.000Z"))
	if n.SignatureVersion != "" {
		member("SignatureVersion", n.SignatureVersion)
		member("Signature", placeholderSignature)
		member("SigningCertURL", host+"SimpleNotificationService-00000000000000000000000000000000.pem")
	}
	member("UnsubscribeURL", host+"?Action=Unsubscribe&SubscriptionArn="+n.TopicARN+":"+n.SubscriptionID)

	if len(attributes) > 0 {
		line("  ", "MessageAttributes")
		b = append(b, '{')
		for i := range attributes {
			a := &attributes[i]
			line("    ", a.Name)
			b = appendJSONMember(append(b, '{'), "Type", a.DataType)
			b = appendJSONMember(b, "Value", a.StringValue+base64.StdEncoding.EncodeToString(a.BinaryValue)) // one of them is empty
			b = append(b, '}')
		}
		b = append(b, "\n  }"...)
	}

	return string(append(b, "\n}"...))
}

// checkStored checks the size of a stored message, whose numbers may have exponents that a SendMessage would expand. It also validates and
// removes the attributes that only a copy from a topic may have, so that the rest of the message can be validated as a SendMessage.
func (m *NewMessage) checkStored() *Error {
	attributes, subject := m.MessageAttributes.cut(subjectAttribute)
	system, notification := m.MessageSystemAttributes.cut(notificationAttribute)
	m.MessageAttributes = attributes
	m.MessageSystemAttributes = system

	if !isSubject(subject) {
		return badAttribute(subjectAttribute, "It is not a subject.")
	}
	if err := CheckMessageSize(m, MaxMessageBytes); err != nil {
		return err
	}

	if notification == "" && len(attributes) <= MaxMessageAttributes { // one with more is a raw copy
		return nil
	}
	if _, ok := parseNotification(notification); !ok && notification != "" {
		return badAttribute(notificationAttribute, "It is malformed, or from a newer version.")
	}
	m.MessageAttributes = nil
	return checkPublishedAttributes(attributes)
}
