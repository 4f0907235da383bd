package sdkfix

import (
	"io"
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// lateCheck returns what net/http gets if it checks for the end of a request body only after the response has arrived.
func lateCheck(t *testing.T, options ...func(*sqs.Options)) error {
	var body io.Reader
	respond := smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
		body = r.Body
		_, err := io.CopyN(io.Discard, body, r.ContentLength)
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
	})
	client := sqs.New(sqs.Options{Region: "here", BaseEndpoint: new("http://server.invalid"), HTTPClient: respond}, options...)
	if _, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("q")}); err != nil {
		t.Fatal(err)
	}
	_, err := io.Copy(io.Discard, body)
	return err
}

func TestClosedRequestBodyEndsWithoutError(t *testing.T) {
	if lateCheck(t) == nil {
		t.Error("the SDK no longer has the race: delete this package")
	}
	if err := lateCheck(t, sqs.WithAPIOptions(KeepResponses)); err != nil {
		t.Error(err)
	}
}
