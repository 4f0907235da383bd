package server

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/node/codec"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// These tests pin the parts of AWS's error messages that are on record, because client libraries and AWS's fidelity tests match them.
// Package iam pins the text of AccessDenied.

// queryClient calls a single-node server in the Query protocol. Each form starts with the name of its action.
type queryClient struct {
	t       *testing.T
	handler http.Handler
}

const (
	snsVersion = "&Version=2010-03-31"
	queueARN   = "arn:aws:sqs:us-east-1:000000000000:"
)

// newQueryClient starts a server with the topic t and the queues q, dead and q.fifo.
func newQueryClient(t *testing.T) queryClient {
	cfg := Config{
		DataDir: t.TempDir(), Listen: "127.0.0.1:0", AdminListen: "127.0.0.1:0", MaxConnections: 1, MaxFormat: codec.NewestFormat,
		Access: auth.Off, DeletedWindow: time.Minute, PurgeWindow: time.Minute,
		SQS: httpapi.Config{Account: wire.DefaultAccount, Region: "us-east-1"},
	}
	v, err := Start(t.Context(), cfg, discardedLogs())
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- v.Serve(t.Context()) }()
	t.Cleanup(func() { <-served })
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	loader := &queueFileLoader{backend: v.daemon.Host, logger: v.logger} // retries until the node serves topics
	if _, err := loader.do(ctx, &wire.CreateTopicRequest{Name: "t"}); err != nil {
		t.Fatal(err)
	}
	handler, err := httpapi.NewHandler(v.daemon.Host, cfg.SQS)
	if err != nil {
		t.Fatal(err)
	}
	c := queryClient{t, handler}
	c.must("CreateQueue&QueueName=q", "CreateQueue&QueueName=dead", "CreateQueue&QueueName=q.fifo"+attribute("FifoQueue", "true"))
	return c
}

func (c queryClient) post(form string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	c.handler.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", strings.NewReader("Action="+form)))
	return w
}

func (c queryClient) must(forms ...string) {
	c.t.Helper()
	for _, form := range forms {
		if w := c.post(form); w.Code != http.StatusOK {
			c.t.Fatalf("%s: %s", form, w.Body)
		}
	}
}

// element returns the text of the first XML element with a name in the response.
func (c queryClient) element(form, name string) string {
	_, rest, _ := strings.Cut(c.post(form).Body.String(), "<"+name+">")
	text, _, _ := strings.Cut(rest, "<")
	return html.UnescapeString(text)
}

// expect checks, for each row of a form and phrases, that the error message of the request or of its batch entry has the phrases.
func (c queryClient) expect(rows [][]string) {
	c.t.Helper()
	for _, row := range rows {
		message := c.element(row[0], "Message")
		for _, phrase := range row[1:] {
			if !strings.Contains(message, phrase) {
				c.t.Errorf("%.200s: the message %q lacks %q", row[0], message, phrase)
			}
		}
	}
}

func attribute(name, value string) string {
	return "&Attribute.1.Name=" + name + "&Attribute.1.Value=" + url.QueryEscape(value)
}

// numbered repeats a text n times, and replaces # by the numbers from 1.
func numbered(n int, text string) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(strings.ReplaceAll(text, "#", fmt.Sprint(i+1)))
	}
	return all.String()
}

// batch returns the form of a batch with n entries that have the fields.
func batch(action, queue string, n int, fields ...string) string {
	prefix := "&" + action + "BatchRequestEntry.#."
	return action + "Batch&QueueUrl=" + queue + numbered(n, prefix+strings.Join(fields, prefix))
}

func TestErrorTextsOfMessages(t *testing.T) {
	const send = "SendMessage&QueueUrl=q&MessageBody="
	c, large := newQueryClient(t), strings.Repeat("a", 600_000)
	c.must("SetQueueAttributes&QueueUrl=q" + attribute("MaximumMessageSize", "1024"))
	c.expect([][]string{
		{send + "%1F", "Invalid binary character '#x1F' was found in the message body, the set of allowed characters is " +
			"#x9 | #xA | #xD | [#x20-#xD7FF] | [#xE000-#xFFFD] | [#x10000-#x10FFFF]."},
		{send + large, "One or more parameters are invalid. Reason: Message must be shorter than 1024 bytes."},
		{"SendMessage&QueueUrl=dead&MessageBody=" + large + large, "Message must be shorter than 1048576 bytes"},
		{send + "m&DelaySeconds=901", "DelaySeconds", "900"},
		{send + "m" + numbered(11, "&MessageAttribute.#.Name=a#&MessageAttribute.#.Value.DataType=String&MessageAttribute.#.Value.StringValue=v"),
			"message attributes"},
		{"SendMessage&QueueUrl=q.fifo&MessageBody=m&MessageGroupId=g", "ContentBasedDeduplication", "MessageDeduplicationId"},
		{"ReceiveMessage&QueueUrl=q&MaxNumberOfMessages=11", "MaxNumberOfMessages", "10"},
		{"ReceiveMessage&QueueUrl=q&WaitTimeSeconds=21", "WaitTimeSeconds", "20"},
		{batch("SendMessage", "q", 1, "Id=a", "MessageBody="+large), "1024"},
		{batch("SendMessage", "q", 1, "Id=a", "MessageBody="), "MessageBody"},
		{batch("SendMessage", "q", 2, "Id=#", "MessageBody="+large), "1048576", "1200000"},
	})
	for _, action := range []string{"SendMessage", "DeleteMessage", "ChangeMessageVisibility"} {
		c.expect([][]string{
			{batch(action, "q", 1, "Id=a.b"), "80"}, {batch(action, "q", 11, "Id=#"), "10"}, {batch(action, "q", 2, "Id=twin"), "twin"},
		})
	}
}

func TestErrorTextsOfReceiptHandles(t *testing.T) {
	const (
		unavailable = "Message does not exist or is not available for visibility timeout change"
		expired     = "The receipt handle has expired"
		because     = " for parameter ReceiptHandle is invalid. Reason: "
		release     = "ChangeMessageVisibility&VisibilityTimeout=0&QueueUrl="
		receiveFIFO = "ReceiveMessage&QueueUrl=q.fifo&ReceiveRequestAttemptId=a&VisibilityTimeout=600"
	)
	c := newQueryClient(t)
	c.must("SendMessage&QueueUrl=q&MessageBody=m", "SendMessage&QueueUrl=q.fifo&MessageBody=m&MessageGroupId=g&MessageDeduplicationId=d")
	deleted := "ReceiptHandle=" + url.QueryEscape(c.element("ReceiveMessage&QueueUrl=q", "ReceiptHandle"))
	released := "ReceiptHandle=" + url.QueryEscape(c.element(receiveFIFO, "ReceiptHandle"))
	c.must("DeleteMessage&QueueUrl=q&"+deleted, release+"q.fifo&"+released)
	c.expect([][]string{
		{"DeleteMessage&QueueUrl=q&ReceiptHandle=x", `The input receipt handle "x" is not a valid receipt handle.`},
		{release + "q&ReceiptHandle=x", `The input receipt handle "x" is not a valid receipt handle.`},
		{"DeleteMessage&QueueUrl=dead&" + deleted, "this queue"},
		{batch("DeleteMessage", "dead", 1, "Id=a", deleted), "this queue"},
		{batch("ChangeMessageVisibility", "dead", 1, "Id=a", "VisibilityTimeout=0", deleted), "this queue"},
		{release + "q&" + deleted, "Value ", because + unavailable + "."},
		{batch("ChangeMessageVisibility", "q", 1, "Id=a", "VisibilityTimeout=0", deleted), unavailable},
		{"DeleteMessage&QueueUrl=q.fifo&" + released, "Value ", because + expired + "."},
		{release + "q.fifo&" + released, because + expired + "."},
		{batch("DeleteMessage", "q.fifo", 1, "Id=a", released), expired},
		{"ChangeMessageVisibility&QueueUrl=q&VisibilityTimeout=43201&" + deleted, "43201", "between 0 and 43200"},
		{receiveFIFO, "not retryable"},
	})
}

func TestErrorTextsOfQueues(t *testing.T) {
	const set = "SetQueueAttributes&QueueUrl=q"
	c := newQueryClient(t)
	c.must("DeleteQueue&QueueUrl=dead", "PurgeQueue&QueueUrl=q.fifo", "TagQueue&QueueUrl=q&Tag.1.Key=k&Tag.1.Value=a")
	c.expect([][]string{
		{"CreateQueue&QueueName=dead", "You must wait 60 seconds"},
		{"PurgeQueue&QueueUrl=q.fifo", "q.fifo", "60 seconds"},
		{"GetQueueUrl&QueueName=dead", "The specified queue does not exist for this wsdl version."},
		{"NoSuchAction", "NoSuchAction"},
		{"CreateQueue&QueueName=q" + attribute("DelaySeconds", "1"), "different value for attribute DelaySeconds"},
		{"CreateQueue&QueueName=q&Tag.1.Key=k&Tag.1.Value=b", "tags"},
		{"CreateQueue&QueueName=new" + attribute("FifoQueue", "true"), ".fifo"},
		{"CreateQueue&QueueName=new" + attribute("VisibilityTimeout", "43201"), "VisibilityTimeout"},
		{set + attribute("DelaySeconds", "901"), "DelaySeconds"},
		{set + attribute("FifoQueue", "true"), "FifoQueue"},
		{set + attribute("ContentBasedDeduplication", "true"), "ContentBasedDeduplication"},
		{"TagQueue&QueueUrl=q&Tag.1.Key=k&Tag.1.Value=" + strings.Repeat("v", 300), "256"},
	})
	if got, want := wire.NoSuchQueue().Text, "The specified queue does not exist."; got != want {
		t.Errorf("the text for the JSON protocol is %q, want %q", got, want)
	}
}

func TestErrorTextsOfPolicies(t *testing.T) {
	const permit = "AddPermission&AWSAccountId.1=000000000000&ActionName.1="
	policy := func(padding int, action string) string {
		return attribute("Policy", `{"Id":"`+strings.Repeat("a", padding)+`","Statement":{"Effect":"Allow","Action":"`+action+`"}}`)
	}
	c := newQueryClient(t)
	c.must(strings.Fields(numbered(20, permit+"SendMessage&QueueUrl=q&Label=p# "))...)
	c.must("SetQueueAttributes&QueueUrl=dead" + policy(8100, "sqs:*"))
	c.expect([][]string{
		{permit + "SendMessage&QueueUrl=q&Label=more", "20"},
		{permit + "SendMessage&QueueUrl=dead&Label=more", "size"},
		{permit + "Fly&QueueUrl=q&Label=more", "Fly"},
		{"RemovePermission&QueueUrl=q&Label=more", "Label"},
		{"SetQueueAttributes&QueueUrl=q" + policy(8192, "sqs:*"), "size"},
		{"SetQueueAttributes&QueueUrl=q" + policy(1, "sqs:Send*"), "sqs:Send*"},
		{"CreateQueue&QueueName=q" + policy(1, "sqs:*"), "different value for attribute Policy"},
	})
}

func TestErrorTextsOfRedrive(t *testing.T) {
	const remote = "arn:aws:sqs:eu-north-1:000000000000:dead"
	redrive := func(target, rest string) string {
		return "SetQueueAttributes&QueueUrl=q" + attribute("RedrivePolicy", `{"deadLetterTargetArn":"`+target+`"`+rest+`}`)
	}
	allow := func(permission string, sources ...string) string {
		policy := `{"redrivePermission":"` + permission + `"`
		if len(sources) > 0 {
			policy += `,"sourceQueueArns":["` + strings.Join(sources, `","`) + `"]`
		}
		return "SetQueueAttributes&QueueUrl=dead" + attribute("RedriveAllowPolicy", policy+"}")
	}
	task := wire.TaskHandle{TaskID: "00000000-0000-0000-0000-000000000000", SourceARN: queueARN + "dead"}
	c := newQueryClient(t)
	c.must(allow("denyAll"))
	c.expect([][]string{
		{redrive(remote, `,"maxReceiveCount":3`), "region"},
		{redrive(queueARN+"missing", `,"maxReceiveCount":3`), "does not exist"},
		{redrive(queueARN+"q.fifo", `,"maxReceiveCount":3`), "same type"},
		{redrive(queueARN+"dead", `,"maxReceiveCount":3`), "dead-letter queue"},
		{redrive(queueARN+"dead", `,"maxReceiveCount":1001`), "1000"},
		{redrive(queueARN+"dead", ""), "maxReceiveCount"},
		{allow("byQueue", remote), "region"},
		{allow("byQueue", strings.Fields(numbered(11, queueARN+"q# "))...), " 10"},
		{allow("byQueue"), "sourceQueueArns"},
		{allow("allowAll", queueARN+"q"), "byQueue"},
		{allow("sometimes"), "RedriveAllowPolicy"},
		{"CancelMessageMoveTask&TaskHandle=" + url.QueryEscape(task.Encode()), "Task does not exist"},
	})
}

func TestErrorTextsOfTopics(t *testing.T) {
	const (
		create    = "CreateTopic" + snsVersion + "&Name=t"
		topic     = snsVersion + "&TopicArn=arn:aws:sns:us-east-1:000000000000:t"
		subscribe = "Subscribe" + topic + "&Protocol=sqs&Endpoint=" + queueARN + "q"
	)
	entry := func(key, value string) string {
		return "&Attributes.entry.1.key=" + key + "&Attributes.entry.1.value=" + value
	}
	c := newQueryClient(t)
	c.must(subscribe, create+".fifo"+entry("FifoTopic", "true"))
	c.expect([][]string{
		{create + entry("DisplayName", "other"), "Topic already exists with different attributes"},
		{create + "&Tags.member.1.Key=k&Tags.member.1.Value=v", "different tags"},
		{subscribe + entry("RawMessageDelivery", "true"), "Subscription already exists with different attributes"},
		{subscribe + entry("Colour", "red"), "AttributeName"},
		{subscribe + entry("FilterPolicy", `{"k":[`+numbered(150, "#,")+`0]}`), "too complex"},
		{subscribe + ".fifo", "FIFO"},
		{"Subscribe" + topic + "&Protocol=pigeon", "pigeon"},
		{"Publish" + topic + "&Message=" + strings.Repeat("a", 256<<10+1), "too long"},
		{"Publish" + topic + ".fifo&Message=m", "MessageGroupId"},
	})
}
