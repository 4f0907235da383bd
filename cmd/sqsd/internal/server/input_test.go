package server

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin/console"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// input is an HTTP request.
type input struct{ method, path, contentType, target, body string }

func jsonInput(target, body string) input {
	return input{"POST", "/", "application/x-amz-json-1.0", target, body}
}

func queryInput(action string, pairs ...string) input {
	form := url.Values{"Action": {action}}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return input{"POST", "/", "application/x-www-form-urlencoded", "", form.Encode()}
}

func consoleInput(page, form string) input {
	return input{"POST", "/_sqsd/console/" + page, "application/x-www-form-urlencoded", "", form}
}

func multipartInput(method, path string) input {
	body := "--b\r\nContent-Disposition: form-data; name=x\r\n\r\n" + strings.Repeat("x", 200<<10) + "\r\n--b--\r\n"
	return input{method, path, "multipart/form-data; boundary=b", "", body}
}

const (
	topicPrefix = "arn:aws:sns:us-east-1:000000000000:"
	jobsARN     = "arn:aws:sqs:us-east-1:000000000000:jobs"
)

func queueAttribute(name, value string) input {
	return queryInput("CreateQueue", "QueueName", "new", "Attribute.1.Name", name, "Attribute.1.Value", value)
}

func topicAttribute(name, value string) input {
	return queryInput("SetTopicAttributes", "TopicArn", topicPrefix+"plain", "AttributeName", name, "AttributeValue", value)
}

func subscription(topic, scope, name, value string) input {
	return queryInput("Subscribe", "TopicArn", topicPrefix+topic, "Protocol", "sqs", "Endpoint", jobsARN,
		"Attributes.entry.1.key", "FilterPolicyScope", "Attributes.entry.1.value", scope,
		"Attributes.entry.2.key", name, "Attributes.entry.2.value", value)
}

func publication(topic, message string, pairs ...string) input {
	return queryInput("Publish", append(pairs, "TopicArn", topicPrefix+topic, "Message", message)...)
}

func arrays(depth int) string { return strings.Repeat("[", depth) + "1" + strings.Repeat("]", depth) }

func objects(depth int) string {
	return strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth)
}

// enumerate joins n copies of a format, which has the copy's index as its operand.
func enumerate(format, separator string, n int) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(parts, separator)
}

// send makes a request on a new connection, which stays open, and returns the response.
func (in input) send(t *testing.T, base string) (status int, body string) {
	req, err := http.NewRequest(in.method, base+in.path, strings.NewReader(in.body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", in.contentType)
	if in.target != "" {
		req.Header.Set("X-Amz-Target", in.target)
	}

	connections := &http.Transport{}
	t.Cleanup(connections.CloseIdleConnections)
	resp, err := connections.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()

	text, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	return resp.StatusCode, string(text)
}

// startWithFilters starts a server with a queue, and a topic for each way in which a filter reads a message.
func startWithFilters(t *testing.T) (base string) {
	cfg := Config{Test: true, Listen: "127.0.0.1:0", MaxConnections: 100, Console: console.ReadWrite}
	cfg.SQS.Account = wire.DefaultAccount
	cfg.SQS.Region = "us-east-1"
	v, err := StartTest(t.Context(), cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	stopped := make(chan error)
	go func() { stopped <- v.Serve(t.Context()) }()
	t.Cleanup(func() { <-stopped })

	const policy = `{"a":[1]}`
	setup := []input{queryInput("CreateQueue", "QueueName", "jobs")}
	for _, topic := range []string{"plain", "body", "legacy", "dotted", "attributes"} {
		setup = append(setup, queryInput("CreateTopic", "Name", topic))
	}
	setup = append(setup,
		subscription("body", "MessageBody", "FilterPolicy", policy),
		subscription("legacy", "MessageBody", "FilterPolicy", filter.WithLegacyMember(policy)),
		subscription("dotted", "MessageBody", "FilterPolicy", `{"a`+strings.Repeat(".a", 8999)+`":[1]}`),
		subscription("attributes", "MessageAttributes", "FilterPolicy", policy))
	for _, in := range setup {
		if status, body := in.send(t, v.url); status != http.StatusOK {
			t.Fatal(body)
		}
	}
	return v.url
}

// costlyInput is among the worst that one parser can receive.
type costlyInput struct {
	name string
	input
	status   int
	response string // a part of it
}

func costlyInputs() []costlyInput {
	const tooDeep, tooWide = "levels of nesting", "values, and can have at most"
	deep, small := `{"a":`+arrays(9000)+`}`, `{"a":`+arrays(4000)+`}`
	wide := "{" + enumerate(`"%d":0`, ",", 200_000) + "}"
	const attribute = "MessageAttributes.entry.1."

	return []costlyInput{
		{"deep body", jsonInput("AmazonSQS.SendMessage", `{"MessageAttributes":{"a":{"StringListValues":`+arrays(9000)+`}}}`), 400, tooDeep},
		{"wide body", jsonInput("AmazonSQS.ListQueues", wide), 400, tooWide},
		{"widest legal body", jsonInput("AmazonSQS.ListQueues", "{"+enumerate(`"%d":0`, ",", 20_000)+"}"), 200, ""},
		{"deepest legal body", jsonInput("AmazonSQS.ListQueues", objects(wire.MaxJSONDepth)), 200, ""},
		{"wide Clients", jsonInput("Sqsd.Clients", wide), 400, ""},
		{"wide selection", jsonInput("Sqsd.StartMessageMoveTask", wide), 400, ""},
		{"many parameters", input{"POST", "/", "", "", "Action=ListQueues&" + enumerate("%d.......", "&", 4000)}, 200, ""},
		{"deep parameter", queryInput("ListQueues", strings.Repeat("a.", 500_000), ""), 200, ""},
		{"huge index", queryInput("GetQueueAttributes", "QueueUrl", "jobs", "AttributeName.2000000000", "All"), 200, ""},

		{"deep queue policy", queueAttribute("Policy", `{"Statement":{"Action":`+arrays(4000)+`}}`), 400, tooDeep},
		{"deep redrive policy", queueAttribute("RedrivePolicy", deep), 400, tooDeep},
		{"wide redrive policy", queueAttribute("RedrivePolicy", wide), 400, tooWide},
		{"deep redrive allow policy", queueAttribute("RedriveAllowPolicy", deep), 400, tooDeep},
		{"deep topic policy", topicAttribute("Policy", deep), 400, tooDeep},
		{"wide topic policy", topicAttribute("Policy", `{"Statement":[{}`+strings.Repeat(",{}", 9000)+`]}`), 400, tooWide},
		{"widest parsed topic policy", topicAttribute("Policy", `{"Statement":[{}`+strings.Repeat(",{}", 1998)+`]}`), 400, "1999 statements"},
		{"deep delivery policy", topicAttribute("DeliveryPolicy", small), 400, tooDeep},
		{"deep subscription redrive policy", subscription("plain", "MessageBody", "RedrivePolicy", small), 400, tooDeep},
		{"deep filter", subscription("plain", "MessageBody", "FilterPolicy", deep), 400, tooDeep},
		{"deepest legal filter", subscription("plain", "MessageBody", "FilterPolicy", strings.Replace(objects(150), "1", "[1]", 1)), 200, ""},

		{"deep message", queryInput("SendMessage", "QueueUrl", "jobs", "MessageBody", arrays(100_000)), 200, ""},
		{"deep message and a filter", publication("body", deep), 200, ""},
		{"deep message and a legacy filter", publication("legacy", deep), 200, ""},
		{"deep message and a deep path", publication("dotted", objects(9000)), 200, ""},
		{"deep String.Array", publication("attributes", "m", attribute+"Name", "a", attribute+"Value.DataType", "String.Array",
			attribute+"Value.StringValue", arrays(9000)), 200, ""},
		{"deep structure", publication("plain", `{"default":"\ufffd","a":`+arrays(9000)+`}`, "MessageStructure", "json"), 200, ""},
		{"wide structure", publication("plain", `{"default":"m","a":[`+strings.Repeat(`{"":0},`, 35_000)+`0]}`, "MessageStructure", "json"),
			200, ""},

		{"multipart control", multipartInput("POST", "/_sqsd/advance"), 413, ""},
		{"multipart listing", multipartInput("GET", "/_sqsd/queues"), 413, ""},
		{"multipart console", multipartInput("POST", "/_sqsd/console/create"), 413, ""},
		{"wide console selection", consoleInput("discard?name=jobs", "previewed=&messages="+strings.Repeat("a+", 700_000)), 400, ""},
		{"wide console IDs", consoleInput("discard?name=jobs", "id="+strings.Repeat("a+", 300_000)), 400, ""},
		{"console form that is shown again", consoleInput("send?name=jobs", "body="+strings.Repeat(`"`, 4_000_000)), 400, ""},
		{"console form of line breaks", consoleInput("send?name=jobs", "once=1&body-breaks=c&body="+strings.Repeat("%0D%0A", 1_390_000)),
			413, ""},
	}
}

// A parser's memory is outside the budget, so no request may take much more than its own size. The collector is off during a request:
// everything that it allocates then counts, and the stack of its connection keeps its greatest size.
func TestParsersTakeBoundedMemory(t *testing.T) {
	const maxStack, maxFixedHeap, maxCopies = 512 << 10, 8 << 20, 6
	base := startWithFilters(t)
	defer debug.SetGCPercent(debug.SetGCPercent(-1))

	for _, c := range costlyInputs() {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		status, response := c.send(t, base)
		runtime.ReadMemStats(&after)

		if status != c.status || !strings.Contains(response, c.response) {
			t.Errorf("%s: got %d %s, want %d %s", c.name, status, response, c.status, c.response)
		}
		stack := int(after.StackInuse) - int(before.StackInuse)
		heap := int(after.TotalAlloc - before.TotalAlloc)
		t.Logf("%s: %d KiB take %d KiB of stack and %d KiB of heap", c.name, len(c.body)>>10, stack>>10, heap>>10)
		if stack > maxStack || heap > maxFixedHeap+maxCopies*len(c.body) {
			t.Errorf("%s takes too much memory", c.name)
		}
	}
}
