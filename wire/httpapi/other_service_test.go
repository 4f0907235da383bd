package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire"
)

func signedFor(service, method, contentType, body string) *http.Request {
	r := httptest.NewRequest(method, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=x/20270101/us-east-1/"+service+"/aws4_request, SignedHeaders=host, Signature=0")
	return r
}

func TestOtherServicesGetAnErrorInTheirOwnProtocol(t *testing.T) {
	h := newTestHandler(t, new(fakeBackend), Config{maxBodyBytes: 100})
	const inJSON, inXML = `{"__type":"InvalidAction","message":"`, "<Error><Code>InvalidAction</Code><Message>"
	for _, c := range []struct{ service, method, contentType, body, want string }{
		{"s3", "PUT", "", "", inXML},
		{"s3", "PUT", "application/json", strings.Repeat("too long", 20), inXML},
		{"ec2", "POST", formContentType, "Action=DescribeVpcs", "<Response><Errors>" + inXML},
		{"cloudformation", "POST", formContentType, "Action=ListStacks", xmlHeader + "<ErrorResponse"},
		{"route53", "GET", "", "", xmlHeader + "<ErrorResponse"},
		{"dynamodb", "POST", jsonContentType, "{}", inJSON},
		{"lambda", "GET", "", "", inJSON},
		{"monitoring", "POST", "application/cbor", "\xa0", "\xa2\x79\x00\x06__type\x79\x00\x0dInvalidAction\x79\x00\x07message\x79"},
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, signedFor(c.service, c.method, c.contentType, c.body))
		if got := w.Body.String(); w.Code != http.StatusBadRequest || !strings.HasPrefix(got, c.want) || !strings.Contains(got, c.service) ||
			!strings.Contains(got, wire.ImplementedServices) || (c.want == inJSON && w.Header().Get("X-Amzn-Errortype") != "InvalidAction") {
			t.Errorf("%s: got %d %v %q", c.service, w.Code, w.Header(), got)
		}
	}
}

func TestOtherServiceInTheScopeOfAnSQSRequestIsIgnored(t *testing.T) {
	h := newTestHandler(t, new(fakeBackend), Config{})
	for body, want := range map[string]string{"Action=ListQueues": "ListQueuesResponse", "Action=PurgeQueue": "InvalidAddress"} {
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, signedFor("execute-api", "POST", formContentType, body)); !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got %s", body, w.Body)
		}
	}
}
