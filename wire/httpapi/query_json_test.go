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

// accepting serves a request whose sender accepts what an Accept header says.
func accepting(h http.Handler, accept string, r *http.Request) *httptest.ResponseRecorder {
	r.Header.Set("Accept", accept)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// Line by line the answers of testdata/answers.txt, in the form that AWS gives them to a Query call that accepts JSON.
func TestQueryAnswersInJSONHaveTheirGoldenForm(t *testing.T) {
	golden := wiretest.GoldenLines(t, "answers_query_json.txt", len(sampleAnswers())+1)
	for i, resp := range append(sampleAnswers(), wire.Empty{}) {
		got, err := (&queryJSONCodec{&queryCodec{}}).appendAnswer(nil, "X", resp, "id")
		if err != nil || string(got) != golden[i] {
			t.Errorf("got %s, %v, want %s", got, err, golden[i])
		}
	}
}

func TestQueryCallersThatAcceptJSONGetIt(t *testing.T) {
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
