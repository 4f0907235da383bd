package httpapi

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire"
	"sqsd/wire/wiretest"
)

// accepting serves r with the given Accept header.
func accepting(h http.Handler, accept string, r *http.Request) *httptest.ResponseRecorder {
	r.Header.Set("Accept", accept)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// The golden file holds the responses of testdata/answers.txt, line by line, as AWS encodes them for a Query client that accepts JSON.
func TestQueryJSONResponsesGolden(t *testing.T) {
	golden := wiretest.GoldenLines(t, "answers_query_json.txt", len(sampleResponses())+1)
	for i, resp := range append(sampleResponses(), wire.Empty{}) {
		got, err := (&queryJSONCodec{&queryCodec{}}).appendResponse(nil, "X", resp, "id")
		if err != nil || string(got) != golden[i] {
			t.Errorf("got %s, %v, want %s", got, err, golden[i])
		}
	}
}

func TestQueryContentNegotiation(t *testing.T) {
	h := newTestHandler(t, new(fakeBackend), Config{})
	const parameters = "Action=GetQueueUrl&QueueName=q"
	for accept, want := range map[string]string{
		"application/json": "application/json", "application/json, text/plain, */*": "application/json", "Application/JSON": "application/json",
		"*/*": "text/xml", "": "text/xml", "text/html,application/xml;q=0.9": "text/xml",
	} {
		for _, r := range []*http.Request{
			httptest.NewRequest(http.MethodGet, "http://sqs.test/?"+parameters, nil), formCall("/", parameters),
		} {
			w := accepting(h, accept, r)
			if w.Code != http.StatusOK || w.Header().Get("Content-Type") != want || json.Valid(w.Body.Bytes()) != (want == "application/json") {
				t.Errorf("%s, accepting %q: %d %v %s", r.Method, accept, w.Code, w.Header(), w.Body)
			}
		}
	}
}

func TestQueryErrorsInJSON(t *testing.T) {
	h := newTestHandler(t, new(fakeBackend), Config{})
	r := httptest.NewRequest(http.MethodGet, "http://sqs.test/000000000000/q?Action=SendMessage", nil)
	w := accepting(h, "application/json", r)
	const want = `{"Error":{"Code":"MissingParameter","Message":"The request must contain the parameter MessageBody.",` +
		`"Type":"Sender"},"RequestId":"request-1"}`
	if w.Code != http.StatusBadRequest || w.Body.String() != want || w.Header().Get("Content-Type") != "application/json" {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
	w = accepting(h, "application/json", httptest.NewRequest(http.MethodGet, "http://sqs.test/000000000000/q", nil))
	if w.Code != http.StatusNotFound || !strings.HasPrefix(w.Body.String(), "<UnknownOperationException/>") ||
		w.Header().Get("Content-Type") != "text/xml" {
		t.Errorf("without an action: %d %v %s", w.Code, w.Header(), w.Body)
	}
}
