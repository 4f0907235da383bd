package client

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/go-json-experiment/json"
)

const patience = time.Minute

const queue = "http://host/1/q"

// connect returns a client of a server that runs handler.
func connect(t *testing.T, handler http.HandlerFunc) *Client {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return connectTo(t, server.URL, nil)
}

func connectTo(t *testing.T, endpoint string, signer *Signer) *Client {
	t.Helper()
	endpoints, err := ParseEndpoints(endpoint)
	if err != nil {
		t.Fatal(err)
	}
	c := New(endpoints[0], signer, patience)
	t.Cleanup(c.Close)
	return c
}

// answer checks the operation and the payload of one request and responds to it.
func answer(t *testing.T, operation, payload, reply string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		if got := r.Header.Get("X-Amz-Target"); got != "AmazonSQS."+operation {
			t.Errorf("target %q, want %s", got, operation)
		}
		if got := r.Header.Get("Content-Type"); got != "application/x-amz-json-1.0" {
			t.Errorf("content type %q", got)
		}
		if string(body) != payload {
			t.Errorf("payload\n%s, want\n%s", body, payload)
		}
		io.WriteString(w, reply)
	}
}

func TestSendWritesBodyAndGroupAndReadsID(t *testing.T) {
	c := connect(t, answer(t, "SendMessage", `{"QueueUrl":"http://host/1/q","MessageBody":"a \"b\"","MessageGroupId":"g"}`,
		`{"MD5OfMessageBody":"x", "MessageId": "id-1"}`))
	ids, err := c.Send(queue, "g", []string{`a "b"`})
	if !slices.Equal(ids, []string{"id-1"}) || err != nil {
		t.Errorf("got %q, %v", ids, err)
	}
}

func TestFIFOMessagesHaveUniqueDeduplicationIDs(t *testing.T) {
	ids := map[string]bool{}
	c := connect(t, func(w http.ResponseWriter, r *http.Request) {
		var sent struct {
			MessageDeduplicationID string `json:"MessageDeduplicationId"`
		}
		if err := json.UnmarshalRead(r.Body, &sent); err != nil {
			t.Error(err)
		}
		ids[sent.MessageDeduplicationID] = true
		io.WriteString(w, `{"MessageId":"m"}`)
	})
	for range 50 {
		if _, err := c.Send(queue+".fifo", "g", []string{"a"}); err != nil {
			t.Fatal(err)
		}
	}
	if len(ids) != 50 {
		t.Errorf("%d ids, want 50", len(ids))
	}
}

func TestBatchReturnsAcceptedAndReportsRejected(t *testing.T) {
	c := connect(t, answer(t, "SendMessageBatch",
		`{"QueueUrl":"http://host/1/q","Entries":[{"Id":"0","MessageBody":"a"},{"Id":"1","MessageBody":"b"}]}`,
		`{"Successful":[{"Id":"1","MessageId":"m1"}],"Failed":[{"Id":"0","Code":"InternalFailure","SenderFault":false}]}`))
	ids, err := c.Send(queue, "", []string{"a", "b"})
	failure, ok := errors.AsType[*BatchFailure](err)
	if !ok || failure.Failed != 1 || failure.Code != "InternalFailure" || CodeOf(err) != "InternalFailure" {
		t.Errorf("error %v", err)
	}
	if !slices.Equal(ids, []string{"m1"}) {
		t.Errorf("ids %v", ids)
	}
}

func TestEntriesMissingFromBatchResponseCountAsRejected(t *testing.T) {
	c := connect(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"SendMessageBatchResultEntry":[]}`) })
	_, err := c.Send(queue, "", []string{"a", "b"})
	if failure, ok := errors.AsType[*BatchFailure](err); !ok || failure.Failed != 2 {
		t.Errorf("error %v, want two entries refused", err)
	}
}

func TestReceiveSendsAllParametersAndReadsMessages(t *testing.T) {
	c := connect(t, answer(t, "ReceiveMessage",
		`{"QueueUrl":"http://host/1/q","MaxNumberOfMessages":10,"WaitTimeSeconds":2,"VisibilityTimeout":30}`,
		`{"Messages":[{"MessageId":"m1","ReceiptHandle":"h\u0031","Body":"}]"},{"ReceiptHandle":"h2","MessageId":"m2"}]}`))
	got, err := c.Receive(queue, 10, 2*time.Second, 30*time.Second)
	if err != nil || !slices.Equal(got, []Delivery{{"m1", "h1"}, {"m2", "h2"}}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestDeleteAcceptsEmptyBody(t *testing.T) {
	c := connect(t, answer(t, "DeleteMessage", `{"QueueUrl":"http://host/1/q","ReceiptHandle":"h1"}`, ""))
	if err := c.Delete(queue, []Delivery{{"m1", "h1"}}); err != nil {
		t.Error(err)
	}
}

func TestMultipleDeletesAreBatched(t *testing.T) {
	c := connect(t, answer(t, "DeleteMessageBatch",
		`{"QueueUrl":"http://host/1/q","Entries":[{"Id":"0","ReceiptHandle":"h1"},{"Id":"1","ReceiptHandle":"h2"}]}`,
		`{"Successful":[{"Id":"0"},{"Id":"1"}]}`))
	if err := c.Delete(queue, []Delivery{{"m1", "h1"}, {"m2", "h2"}}); err != nil {
		t.Error(err)
	}
}

func TestErrorCarriesCodeStatusAndText(t *testing.T) {
	for _, test := range []struct{ name, header, body, code string }{
		{"header", "AWS.SimpleQueueService.NonExistentQueue;Sender", `{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"gone"}`,
			"AWS.SimpleQueueService.NonExistentQueue"},
		{"type only", "", `{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"gone"}`, "QueueDoesNotExist"},
		{"neither", "", `{"message":"gone"}`, "HTTP 400"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := connect(t, func(w http.ResponseWriter, _ *http.Request) {
				if test.header != "" {
					w.Header().Set("x-amzn-query-error", test.header)
				}
				w.WriteHeader(400)
				io.WriteString(w, test.body)
			})
			err := c.DeleteQueue("q")
			refused, ok := errors.AsType[*Error](err)
			if !ok || refused.Status != 400 || refused.Code != test.code || refused.Text != "gone" || CodeOf(err) != test.code {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestTimeoutClosesConnectionAndIsClassified(t *testing.T) {
	release := make(chan struct{})
	first := true
	c := connect(t, func(w http.ResponseWriter, r *http.Request) {
		if first {
			first = false
			<-release
		}
		io.WriteString(w, `{"MessageId":"late or not"}`)
	})
	c.Timeout = 10 * time.Millisecond
	_, err := c.Send(queue, "", []string{"a"})
	if CodeOf(err) != "timeout" {
		t.Errorf("error %v is called %q", err, CodeOf(err))
	}
	close(release)
	c.Timeout = patience
	if ids, err := c.Send(queue, "", []string{"a"}); err != nil || ids[0] != "late or not" {
		t.Errorf("after the timeout: %q, %v", ids, err)
	}
}

func TestClosedConnectionIsDialledAgain(t *testing.T) {
	remotes := map[string]bool{}
	c := connect(t, func(w http.ResponseWriter, r *http.Request) {
		remotes[r.RemoteAddr] = true
		w.Header().Set("Connection", "close")
	})
	for range 3 {
		if err := c.DeleteQueue("q"); err != nil {
			t.Fatal(err)
		}
	}
	if len(remotes) != 3 {
		t.Errorf("%d connections, want 3", len(remotes))
	}
}

func TestConnectionIsKeptAlive(t *testing.T) {
	remotes := map[string]bool{}
	c := connect(t, func(w http.ResponseWriter, r *http.Request) { remotes[r.RemoteAddr] = true })
	for range 3 {
		if err := c.DeleteQueue("q"); err != nil {
			t.Fatal(err)
		}
	}
	if len(remotes) != 1 {
		t.Errorf("%d connections, want 1", len(remotes))
	}
}

func TestRefusedConnectionIsClassified(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	listener.Close()
	c := connectTo(t, "http://"+address, nil)
	if err := c.DeleteQueue("q"); CodeOf(err) != "connection" {
		t.Errorf("error %v is called %q", err, CodeOf(err))
	}
}

func TestTLSRejectsUnknownCA(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = nil
	server.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	server.StartTLS()
	defer server.Close()
	c := connectTo(t, server.URL, nil)
	if err := c.DeleteQueue("q"); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("got %v, want a certificate error", err)
	}
}

// A signature is correct if the server computes the same one from the request that it received.
func TestSignatureMatchesTheRequestAsSent(t *testing.T) {
	credentials := aws.Credentials{AccessKeyID: "AKID", SecretAccessKey: "secret", SessionToken: "token"}
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	signer := &Signer{credentials: credentials, region: "eu-west-1", now: func() time.Time { return at }}
	var got, want string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got = r.Header.Get("Authorization")
		again, err := http.NewRequest(r.Method, "http://"+r.Host+r.RequestURI, nil)
		if err != nil {
			t.Error(err)
			return
		}
		again.ContentLength = r.ContentLength
		again.Header.Set("Content-Type", r.Header.Get("Content-Type"))
		again.Header.Set("X-Amz-Target", r.Header.Get("X-Amz-Target"))
		if err := v4.NewSigner().SignHTTP(r.Context(), credentials, again, sha256Hex(t, r.Body), "sqs", "eu-west-1", at); err != nil {
			t.Error(err)
		}
		want = again.Header.Get("Authorization")
	}))
	defer server.Close()
	if err := connectTo(t, server.URL, signer).DeleteQueue("q"); err != nil {
		t.Fatal(err)
	}
	if got == "" || got != want {
		t.Errorf("Authorization\n%s, want\n%s", got, want)
	}
}

func sha256Hex(t *testing.T, r io.Reader) string {
	t.Helper()
	hash := sha256.New()
	if _, err := io.Copy(hash, r); err != nil {
		t.Error(err)
	}
	return hex.EncodeToString(hash.Sum(nil))
}

func TestEndpoints(t *testing.T) {
	got, err := ParseEndpoints("http://127.0.0.1:9324/, https://sqs.example.org")
	if err != nil || len(got) != 2 || got[0].String() != "http://127.0.0.1:9324" || got[1].String() != "https://sqs.example.org" {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range []string{"", "127.0.0.1:9324", "ftp://host", "http://", "http://host/123/queue", "http://a,"} {
		if got, err := ParseEndpoints(bad); err == nil {
			t.Errorf("%q was read as %v", bad, got)
		}
	}
}
