package client

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"
)

// snsResponse has the members that the client reads from SNS responses.
type snsResponse struct {
	TopicARN string `xml:"CreateTopicResult>TopicArn"`
	Code     string `xml:"Error>Code"`
	Text     string `xml:"Error>Message"`
	Failed   []struct {
		Code string
	} `xml:"PublishBatchResult>Failed>member"`
}

// CreateTopic creates the topic if it is missing, a FIFO topic if its name says so, and returns its ARN.
func (c *Client) CreateTopic(name string) (string, error) {
	parameters := url.Values{"Name": {name}}
	if strings.HasSuffix(name, ".fifo") {
		parameters["Attributes.entry.1.key"] = []string{"FifoTopic"}
		parameters["Attributes.entry.1.value"] = []string{"true"}
	}
	out, err := c.callSNS("CreateTopic", parameters)
	return out.TopicARN, err
}

// DeleteTopic deletes a topic.
func (c *Client) DeleteTopic(topic string) error {
	_, err := c.callSNS("DeleteTopic", url.Values{"TopicArn": {topic}})
	return err
}

// Subscribe subscribes the queue with a URL to a topic.
func (c *Client) Subscribe(topic, queue string) error {
	arn, err := c.Attribute(queue, "QueueArn")
	if err == nil {
		_, err = c.callSNS("Subscribe", url.Values{"TopicArn": {topic}, "Protocol": {"sqs"}, "Endpoint": {arn}})
	}
	return err
}

// Publish publishes up to ten messages in one call and returns how many were accepted. An empty group is left out.
func (c *Client) Publish(topic, group string, bodies []string) (int, error) {
	action := "Publish"
	parameters := url.Values{"TopicArn": {topic}}
	for i, body := range bodies {
		prefix := ""
		if len(bodies) > 1 {
			action = "PublishBatch"
			prefix = "PublishBatchRequestEntries.member." + strconv.Itoa(i+1) + "."
			parameters.Set(prefix+"Id", strconv.Itoa(i))
		}
		parameters.Set(prefix+"Message", body)
		if group != "" {
			parameters.Set(prefix+"MessageGroupId", group)
		}
		if strings.HasSuffix(topic, ".fifo") {
			parameters.Set(prefix+"MessageDeduplicationId", strconv.FormatUint(rand.Uint64(), 36))
		}
	}

	out, err := c.callSNS(action, parameters)
	if err != nil {
		return 0, err
	}

	if len(out.Failed) > 0 {
		err = &BatchFailure{Failed: len(out.Failed), Code: out.Failed[0].Code}
	}
	return len(bodies) - len(out.Failed), err
}

func (c *Client) callSNS(action string, parameters url.Values) (out snsResponse, err error) {
	c.payload.Reset()
	c.payload.WriteString("Action=" + action + "&Version=2010-03-31&" + parameters.Encode())
	response, err := c.post(snsProtocol, c.Timeout)
	if err != nil {
		return out, err
	}

	err = xml.Unmarshal(c.in.Bytes(), &out)
	if response.StatusCode != 200 {
		return out, &Error{Status: response.StatusCode, Code: cmp.Or(out.Code, fmt.Sprintf("HTTP %d", response.StatusCode)), Text: out.Text}
	}
	if err != nil {
		err = fmt.Errorf("%w: %s: %.100q: %v", errMalformed, action, c.in.Bytes(), err)
	}
	return out, err
}
