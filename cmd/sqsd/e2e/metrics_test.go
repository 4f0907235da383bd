package e2e

import (
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func TestMetricsCountRequestsByActionAndCode(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	c := p.client()
	url := createQueue(t, c, "q")
	send(t, c, url, "x")
	send(t, c, url, "y")
	_, err := c.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: new("absent")})
	if err == nil {
		t.Fatal("an absent queue was found")
	}
	if _, err = c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: new("")}); err == nil {
		t.Fatal("an empty message was taken")
	}
	_, body := p.get(t, "/metrics")
	for _, line := range []string{
		`sqsd_requests_total{action="SendMessage",code="OK"} 2`,
		`sqsd_requests_total{action="SendMessage",code="MissingParameter"} 1`,
		`sqsd_requests_total{action="GetQueueUrl",code="AWS.SimpleQueueService.NonExistentQueue"} 1`,
		`sqsd_request_seconds_count{action="SendMessage"} 3`,
		`sqsd_shards 8`,
		`sqsd_shards_led 8`,
		`sqsd_shards_voter 8`,
		`sqsd_shards_without_leader 0`,
		`sqsd_shard_queues_to_move{shard="0"} 0`,
		`sqsd_clock_skew_seconds 0`,
		`sqsd_settings_mismatches 0`,
	} {
		if !strings.Contains(body, line+"\n") {
			t.Errorf("/metrics has no line %s", line)
		}
	}
}

func TestAdminEndpointRespondsWhenClientsExhaustConnections(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--max-connections", "1")
	for range 2 {
		conn, err := net.Dial("tcp", strings.TrimPrefix(p.endpoint, "http://"))
		must(t, err)
		defer conn.Close()
	}
	if status, body := p.admin(t).get(t, "/health/live"); status != http.StatusOK {
		t.Errorf("/health/live answers %d %s", status, body)
	}
}

func TestMetricsReportPerQueueMessageCounts(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--metrics-queues", "2")
	c := p.client()
	url := createQueue(t, c, "a")
	createQueue(t, c, "b")
	createQueue(t, c, "c")
	send(t, c, url, "one")
	send(t, c, url, "two")
	if _, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url}); err != nil {
		t.Fatal(err)
	}
	_, queues := p.admin(t).get(t, "/metrics/queues")
	for _, line := range []string{
		`sqsd_queue_messages{queue="a",state="visible"} 1`,
		`sqsd_queue_messages{queue="a",state="in_flight"} 1`,
		`sqsd_queue_sent_total{queue="a"} 2`,
		`sqsd_queue_sent_bytes_total{queue="a"} 6`,
		`sqsd_queue_received_total{queue="a"} 1`,
		`sqsd_queue_messages{queue="b",state="visible"} 0`,
		`sqsd_queues_left_out 1`,
	} {
		if !strings.Contains(queues, line+"\n") {
			t.Errorf("/metrics/queues has no line %s", line)
		}
	}
	if strings.Contains(queues, `queue="c"`) {
		t.Error("a queue beyond the bound has metrics")
	}
	if _, own := p.get(t, "/metrics"); !strings.Contains(own, "sqsd_shard_sent_total{") || strings.Contains(own, `queue="`) {
		t.Error("/metrics has sums by shard, and nothing by queue")
	}
}

func TestMetricsEndpointServesAllMetricsAndNothingElse(t *testing.T) {
	address := freeAddresses(t, 1)[0]
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--metrics-listen", address)
	createQueue(t, p.client(), "jobs")
	scraped := &process{endpoint: "http://" + address}
	_, metrics := scraped.get(t, "/metrics")
	wantParts(t, metrics, "sqsd_shards 1", `sqsd_queue_sent_total{queue="jobs"} 0`, "sqsd_topics_left_out 0")
	for _, path := range []string{"/", "/console/", "/status", "/queues", "/archive", "/debug/pprof/", "/?Action=ListQueues"} {
		if status, _ := scraped.get(t, path); status != http.StatusNotFound {
			t.Errorf("%s: status %d", path, status)
		}
	}
}

func TestErrorCountersUsedByAlertsStartAtZero(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	_, metrics := p.get(t, "/metrics")
	selectors := regexp.MustCompile(`code=~"([^"]+)"`).FindAllStringSubmatch(readDoc(t, "deploy/alerts.yml"), -1)
	if len(selectors) == 0 {
		t.Fatal("no alert selects a code")
	}
	for _, m := range selectors {
		for code := range strings.SplitSeq(m[1], "|") {
			if !strings.Contains(metrics, `code="`+code+`"} 0`) {
				t.Errorf("no series has the code %s", code)
			}
		}
	}
}

func TestMetricsShowWhichPeerIsUnreachable(t *testing.T) {
	nodes := startCluster(t, "--shards", "1")
	nodes[2].stop(t)
	nodes[0].waitHealth(t, "/metrics", func(_ int, metrics string) bool {
		return strings.Contains(metrics, `sqsd_node_unreachable{node_id="2"} 0`) && strings.Contains(metrics, `unreachable{node_id="3"} 1`)
	})
}

// KEDA's scaler asks for these attributes of the queue URL in docs/deploy/keda-sqs.yml, at another address than the URL names.
func TestKEDAFindsTheLengthOfAQueue(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	c := p.client()
	send(t, c, createQueue(t, c, "jobs"), "one")
	text, err := os.ReadFile("../../../docs/deploy/keda-sqs.yml")
	must(t, err)
	url := regexp.MustCompile(`queueURL: (\S+)`).FindStringSubmatch(string(text))[1]
	names := []types.QueueAttributeName{types.QueueAttributeNameApproximateNumberOfMessages,
		types.QueueAttributeNameApproximateNumberOfMessagesNotVisible, types.QueueAttributeNameApproximateNumberOfMessagesDelayed}
	got, err := c.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &url, AttributeNames: names})
	must(t, err)
	if len(got.Attributes) != len(names) || got.Attributes[string(names[0])] != "1" {
		t.Errorf("got %v", got.Attributes)
	}
}

func TestMetricsShowTheConfiguredMemoryBudget(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1", "--memory-budget", "50000000")
	_, metrics := p.admin(t).get(t, "/metrics")
	wantParts(t, metrics, "sqsd_flow_budget_bytes 5e+07")
}
