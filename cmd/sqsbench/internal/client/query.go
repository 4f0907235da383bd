package client

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

const formContentType = "application/x-www-form-urlencoded"

// callQuery sends, receives or deletes in the Query protocol.
func (c *Client) callQuery(operation string, r *request, wait time.Duration) (out response, err error) {
	c.payload.Reset()
	c.payload.WriteString("Action=" + operation + "&Version=2012-11-05")
	c.parameter("", "QueueUrl", r.QueueURL)
	c.number("MaxNumberOfMessages", r.MaxNumberOfMessages)
	c.number("WaitTimeSeconds", r.WaitTimeSeconds)
	c.number("VisibilityTimeout", r.VisibilityTimeout)
	c.list("AttributeName.", r.AttributeNames)
	c.list("MessageAttributeName.", r.MessageAttributeNames)
	c.entry("", &r.entry)
	for i := range r.Entries {
		c.entry(operation+"RequestEntry."+strconv.Itoa(i+1)+".", &r.Entries[i])
	}

	answer, err := c.post(protocol{service: "sqs", contentType: formContentType}, c.Timeout+wait)
	if err != nil {
		return out, err
	}

	xml := c.in.Bytes()
	if status := answer.StatusCode; status != 200 {
		return out, &Error{Status: status, Code: cmp.Or(textOf(xml, "Code"), fmt.Sprintf("HTTP %d", status)), Text: textOf(xml, "Message")}
	}
	if !bytes.HasSuffix(bytes.TrimSpace(xml), []byte("</"+operation+"Response>")) {
		return out, fmt.Errorf("%w: %s: %.100q", errMalformed, operation, xml)
	}

	if operation == "ReceiveMessage" {
		for _, m := range elements(xml, "Message") {
			out.Messages = append(out.Messages, Delivery{textOf(m, "MessageId"), textOf(m, "ReceiptHandle")})
		}
		return out, nil
	}

	out.MessageID = textOf(xml, "MessageId")
	for _, e := range elements(xml, operation+"ResultEntry") {
		out.Successful = append(out.Successful, Delivery{MessageID: textOf(e, "MessageId")})
	}
	for _, e := range elements(xml, "BatchResultErrorEntry") {
		out.Failed = append(out.Failed, struct{ Code string }{textOf(e, "Code")})
	}
	return out, nil
}

func (c *Client) entry(prefix string, e *entry) {
	c.parameter(prefix, "Id", e.ID)
	c.parameter(prefix, "MessageBody", e.MessageBody)
	c.parameter(prefix, "MessageGroupId", e.MessageGroupID)
	c.parameter(prefix, "MessageDeduplicationId", e.MessageDeduplicationID)
	c.parameter(prefix, "ReceiptHandle", e.ReceiptHandle)
	for i, a := range e.MessageAttributes {
		attribute := prefix + "MessageAttribute." + strconv.Itoa(i+1)
		c.parameter(attribute, ".Name", a.Name)
		c.parameter(attribute, ".Value.DataType", "String")
		c.parameter(attribute, ".Value.StringValue", a.Value)
	}
}

func (c *Client) number(name string, value int) {
	if value != 0 {
		c.parameter("", name, strconv.Itoa(value))
	}
}

func (c *Client) list(prefix string, values []string) {
	for i, value := range values {
		c.parameter(prefix, strconv.Itoa(i+1), value)
	}
}

// parameter adds a parameter to the payload, unless its value is empty.
func (c *Client) parameter(prefix, name, value string) {
	if value != "" {
		for _, part := range [...]string{"&", prefix, name, "=", url.QueryEscape(value)} {
			c.payload.WriteString(part)
		}
	}
}

// elements returns what follows each start tag with a name, up to the next one. Package xml would take more CPU time than the server.
func elements(xml []byte, name string) [][]byte { return bytes.Split(xml, []byte("<"+name+">"))[1:] }

// textOf returns the text of the first element with a name, without unescaping it.
func textOf(xml []byte, name string) string {
	_, rest, _ := bytes.Cut(xml, []byte("<"+name+">"))
	text, _, _ := bytes.Cut(rest, []byte("<"))
	return string(text)
}
