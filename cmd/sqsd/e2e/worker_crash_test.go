package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/wire"
)

var workerMessages = flag.Int("worker-messages", 2000, "messages per queue in TestWorkerSurvivesCrashes")

// asTarget is an environment variable with the address on which the test binary runs serveTarget.
const asTarget = "TEST_AS_TARGET"

// serveTarget appends each message to the file that the request's path names. It takes events, and bodies that are numbers.
func serveTarget(address, dir string) {
	log.Fatal(http.ListenAndServe(address, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(err)
		}
		var event events.SQSEvent
		if json.Unmarshal(body, &event) != nil {
			event.Records = []events.SQSMessage{{Body: string(body)}}
		}
		file, err := os.OpenFile(filepath.Join(dir, filepath.Base(r.URL.Path)), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			panic(err)
		}
		defer file.Close()
		for _, m := range event.Records {
			fmt.Fprintf(file, "%7s\n", m.Body) // no line spans two pages, so a kill cannot tear it
		}
		io.WriteString(w, "null")
	})))
}

const workerGroups = 100

// sendNumbers sends the numbers below n, padded to a width.
func sendNumbers(tb testing.TB, c *sqs.Client, queue string, n, width int) {
	for first := 0; first < n; first += 10 {
		batch := &sqs.SendMessageBatchInput{QueueUrl: &queue}
		for i := first; i < min(n, first+10); i++ {
			e := types.SendMessageBatchRequestEntry{Id: new(fmt.Sprint(i)), MessageBody: new(fmt.Sprintf("%*d", width, i))}
			if wire.IsFIFO(queue) {
				e.MessageGroupId, e.MessageDeduplicationId = new(fmt.Sprint(i%workerGroups)), e.Id
			}
			batch.Entries = append(batch.Entries, e)
		}
		if out, err := c.SendMessageBatch(tb.Context(), batch); err != nil || len(out.Failed) > 0 {
			tb.Fatal(out, err)
		}
	}
}

func isDrained(tb testing.TB, c *sqs.Client, queue string) bool {
	out, err := c.GetQueueAttributes(tb.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: &queue, AttributeNames: []types.QueueAttributeName{"All"},
	})
	return err == nil && out.Attributes[wire.AttrMessages] == "0" && out.Attributes[wire.AttrMessagesNotVisible] == "0"
}

func TestWorkerSurvivesCrashes(t *testing.T) {
	skipIfShort(t)
	t.Run("lambda FIFO", func(t *testing.T) { crashWorker(t, "--lambda", "jobs.fifo", 10) })
	if *workerMessages > 2000 {
		t.Run("lambda standard", func(t *testing.T) { crashWorker(t, "--lambda", "jobs", 10) })
		t.Run("url FIFO", func(t *testing.T) { crashWorker(t, "--url", "jobs.fifo", 1) })
		t.Run("url standard", func(t *testing.T) { crashWorker(t, "--url", "jobs", 1) })
	}
}

// crashWorker kills and restarts the worker, the target and the leader in turn, three times each, while the worker drains a queue.
func crashWorker(t *testing.T, protocol, queue string, batchSize int) {
	const kills = 9
	nodes, dir, address := newMembership(t, 3).start(t, 1), t.TempDir(), freeAddresses(t, 1)[0]
	via := nodes[1]
	runCurrent(t, "queue", "create", queue, "--set", "VisibilityTimeout=1", "--endpoint", via.endpoint)
	sendNumbers(t, via.client(), queue, *workerMessages, 0)
	worker := via.startWorker(t, queue, protocol, address+"/handled", "--concurrency", "4")
	target := spawn(t, os.Args[0], []string{dir}, nil, asServer+"=", asTarget+"="+address)
	handled := func() []string {
		text, _ := os.ReadFile(filepath.Join(dir, "handled"))
		return strings.Fields(string(text))
	}
	for kill := range kills {
		eventually(t, func() bool { return len(handled()) >= (kill+1)**workerMessages/(kills+2) })
		victim := []*child{worker, target, nil}[kill%3]
		eventually(t, func() bool {
			for i := 0; victim == nil && i < len(nodes); i++ {
				if _, body := nodes[i].get(t, "/health/leader"); strings.Contains(body, `"led":1`) {
					victim = nodes[i]
				}
			}
			return victim != nil
		})
		victim.end(t, syscall.SIGKILL)
		t.Logf("killed the %s after %d messages", []string{"worker", "target", "leader"}[kill%3], len(handled()))
		if i := slices.Index(nodes, victim); i >= 0 {
			nodes[i] = startChild(t, append(victim.args, "--listen", strings.TrimPrefix(victim.endpoint, "http://"))...)
		} else {
			must(t, victim.Start())
		}
	}
	eventually(t, func() bool { return isDrained(t, via.client(), queue) })
	seen := map[int]bool{}
	for _, body := range handled() {
		n, err := strconv.Atoi(body)
		must(t, err)
		// A message follows its predecessor, and is repeated only as part of its group's latest batch.
		if wire.IsFIFO(queue) && ((n >= workerGroups && !seen[n-workerGroups]) || seen[n+batchSize*workerGroups]) {
			t.Fatalf("message %d was handled out of order", n)
		}
		seen[n] = true
	}
	if t.Logf("%d messages handled, %d duplicates", len(seen), len(handled())-len(seen)); len(seen) != *workerMessages {
		t.Errorf("want %d messages; the worker logged:\n%s", *workerMessages, worker.stderr)
	}
}
