package e2e

import (
	"context"
	"errors"
	"flag"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-lambda-go/lambda"
)

var emulator = flag.String("emulator", "", "path of AWS's Lambda runtime interface emulator")

func (p *process) startWorker(t *testing.T, args ...string) *child {
	t.Helper()
	return spawn(t, os.Args[0], append([]string{"worker", "--endpoint", p.endpoint}, args...), nil)
}

func TestWorkerManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/use/handlers.md")
	must(t, err)
	p, calls := start(t, "--test"), make(chan string, 1)
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		calls <- r.URL.Path + " " + string(body)
		io.WriteString(w, "null")
	}))
	defer target.Close()
	text, got := regexp.MustCompile(`http://127.0.0.1:\d+`).ReplaceAllString(string(page), target.URL), ""
	for _, line := range regexp.MustCompile(`(?m)^sqsd (queue|topic|worker) .*`).FindAllString(text, -1) {
		words := strings.Fields(strings.ReplaceAll(line, "'", ""))[1:]
		if words[0] != "worker" {
			runCurrent(t, append(words, "--endpoint", p.endpoint)...)
			continue
		}
		worker := p.startWorker(t, words[1:]...)
		select {
		case call := <-calls:
			got += call
		case <-time.After(waitLimit):
			t.Fatalf("%s made no call: %s", line, worker.stderr)
		}
		worker.wantStop(t)
		wantCounters(t, p.client(), &words[1], 0, 0)
	}
	wantParts(t, got, `/2015-03-31/functions/function/invocations {"Records"`, `"body":"hello"`, `/orders {"order":7}`)
}

func TestWorkerRejectsInvalidArguments(t *testing.T) {
	p := start(t, "--test")
	for args, want := range map[string]string{
		"":                                "either --lambda URL or --url URL",
		"--url URL --lambda URL":          "either --lambda URL or --url URL",
		"--url ftp://target.invalid":      "HTTP or HTTPS URL",
		"--url URL --batch-size 2":        "require --lambda",
		"--url URL --content-type json":   "media type",
		"--lambda URL --batch-size 11":    "from 1 to 10",
		"--lambda URL --concurrency 0":    "from 1 to 1000",
		"--lambda URL":                    "the queue does not exist",
		"--url URL/2015-03-31/functions/": "use --lambda",

		"--lambda URL --success-status 204":      "requires --url",
		"--url URL --success-status 200-599":     "from 200 to 499",
		"--url URL --header A:1 --header Bearer": `--header number 2 must have the form "Name: value"`,
		"--url URL --reject-status 200":          "from 300 to 599",
		"--lambda URL --allow-task-paths":        "requires --url",
		"--url URL --header @headers":            "use --header-file",
		"--url URL --header-file absent":         "--header-file: ",
		"--url URL --log-format xml":             "must be text or json",
		"--url URL --metrics-listen 9326":        "must be host:port",
	} {
		said, code := runCLI(t, strings.Fields(strings.ReplaceAll("worker jobs --endpoint URL "+args, "URL", p.endpoint))...)
		if code != exitFailed || !strings.Contains(said, want) {
			t.Errorf("%s: exit code %d, %q; want %q", args, code, said, want)
		}
	}
}

func TestWorkerCommandIsPrintedForTrigger(t *testing.T) {
	file := filepath.Join(t.TempDir(), "template.yaml")
	must(t, os.WriteFile(file, []byte(`Resources:
  Jobs: {Type: AWS::SQS::Queue}
  Mail: {Type: AWS::Serverless::Function, Properties: {Events: {E: {Type: SQS, Properties: {Queue: !GetAtt Jobs.Arn}}}}}`), 0o600))
	for _, mode := range [][]string{{"--test"}, {"--data-dir", shortDir(t), "--shards", "1"}} {
		p := start(t, append(mode, "--queues", file)...)
		command := "sqsd worker Jobs --lambda http://127.0.0.1:3001/2015-03-31/functions/Mail/invocations --endpoint " + p.endpoint
		p.waitLog(t, command)
		said, _ := runCLI(t, "queue", "apply", file, "--endpoint", p.endpoint)
		wantParts(t, said, command)
	}
}

// serveFunction runs the test binary as a Lambda function that does what its messages say.
func serveFunction() {
	lambda.Start(func(_ context.Context, event events.SQSEvent) (response events.SQSEventResponse, _ error) {
		for _, m := range event.Records {
			switch m.Body {
			case "exception":
				return response, errors.New("no database")
			case "panic":
				panic("out of range")
			case "timeout":
				<-time.After(waitLimit)
			case "exit":
				os.Exit(1)
			case "partial":
				response.BatchItemFailures = append(response.BatchItemFailures, events.SQSBatchItemFailure{ItemIdentifier: m.MessageId})
			}
		}
		return response, nil
	})
}

func TestWorkerAgainstLambdaEmulator(t *testing.T) {
	if *emulator == "" {
		t.Skip(`"make worker" runs it`)
	}
	p, addresses := start(t, "--test"), freeAddresses(t, 2)
	args := []string{"--runtime-interface-emulator-address", addresses[0], "--runtime-api-address", addresses[1], os.Args[0]}
	rie := spawn(t, *emulator, args, nil, asServer+"=", "AWS_LAMBDA_FUNCTION_TIMEOUT=2")
	for _, test := range []struct {
		body, reason string
		kept         int
	}{
		{"success", "", 0}, {"exception", "no database", 2}, {"timeout", "timed out", 2}, {"exit", "Runtime.ExitError", 2},
		{"panic", "out of range", 2}, {"partial", "batchItemFailures", 1},
	} {
		url := createQueue(t, p.client(), test.body)
		send(t, p.client(), url, "success")
		send(t, p.client(), url, test.body)
		worker := p.startWorker(t, test.body, "--lambda", addresses[0], "--report-batch-item-failures")
		eventually(t, func() bool { return test.kept > 0 || isDrained(t, p.client(), test.body) })
		worker.waitLog(t, test.reason)
		worker.wantStop(t)
		t.Logf("%s:\n%s", test.body, worker.stderr)
		wantCounters(t, p.client(), url, 0, test.kept)
	}
	rie.wantStop(t)
}
