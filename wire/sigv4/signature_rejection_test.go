package sigv4

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sqsd/wire"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// signatureRejections lists ways to tamper with a correctly signed request, and the expected errors (sqs-semantics 1.8).
var signatureRejections = []struct {
	name   string
	want   wire.Code
	tamper func(r *http.Request)
}{
	{"no signature", wire.AccessDenied, func(r *http.Request) { r.Header.Del("Authorization") }},
	{"unknown access key", wire.UnrecognizedClient, replaceAuthorization(exampleKey, "AKIDUNKNOWN")},
	{"unexpected session token", wire.UnrecognizedClient, set("X-Amz-Security-Token", "token")},
	{"signature changed", wire.InvalidSignature, replaceAuthorization("Signature=", "Signature=0")},
	{"path changed", wire.InvalidSignature, func(r *http.Request) { r.URL.Path = "/000000000000/other" }},
	{"parameter added", wire.InvalidSignature, func(r *http.Request) { r.URL.RawQuery = "Action=PurgeQueue" }},
	{"signed header changed", wire.InvalidSignature, set("Content-Type", "text/plain")},
	{"host changed", wire.InvalidSignature, func(r *http.Request) { r.Host = "other.test" }},
	{"method changed", wire.InvalidSignature, func(r *http.Request) { r.Method = "PUT" }},
	{"unsigned X-Amz header", wire.InvalidSignature, set("X-Amz-Other", "x")},
	{"host not signed", wire.InvalidSignature, replaceAuthorization("host;", "")},
	{"header dropped from SignedHeaders", wire.InvalidSignature, replaceAuthorization("content-type;", "")},
	{"clock skew, old", wire.InvalidSignature, set("X-Amz-Date", "20150830T122059Z")},
	{"clock skew, ahead", wire.InvalidSignature, set("X-Amz-Date", "20150830T125101Z")},
	{"scope: region", wire.InvalidSignature, replaceAuthorization("/eu-west-1/", "/us-east-1/")},
	{"scope: service", wire.InvalidSignature, replaceAuthorization("/sqs/", "/sns/")},
	{"scope: terminator", wire.InvalidSignature, replaceAuthorization("aws4_request", "aws5_request")},
	{"scope: date", wire.InvalidSignature, replaceAuthorization("/20150830/", "/20150829/")},
	{"header: other algorithm", wire.IncompleteSignature, replaceAuthorization("AWS4-HMAC-SHA256", "AWS4-ECDSA-P256-SHA256")},
	{"header: other scheme", wire.IncompleteSignature, set("Authorization", "Basic eA==")},
	{"header: nothing after the algorithm", wire.IncompleteSignature, set("Authorization", "AWS4-HMAC-SHA256")},
	{"header: no credential", wire.IncompleteSignature, replaceAuthorization("Credential=", "Cred=")},
	{"header: no signed headers", wire.IncompleteSignature, replaceAuthorization("SignedHeaders=", "SH=")},
	{"header: no signature", wire.IncompleteSignature, replaceAuthorization("Signature=", "S=")},
	{"header: duplicate signature", wire.IncompleteSignature, replaceAuthorization("Signature=", "Signature=1, Signature=")},
	{"header: part without a value", wire.IncompleteSignature, replaceAuthorization("Signature=", "x, Signature=")},
	{"header: short scope", wire.IncompleteSignature, replaceAuthorization("/eu-west-1", "")},
	{"header: empty access key", wire.IncompleteSignature, replaceAuthorization("Credential="+exampleKey, "Credential=")},
	{"no date", wire.IncompleteSignature, func(r *http.Request) { r.Header.Del("X-Amz-Date") }},
	{"bad date", wire.IncompleteSignature, set("X-Amz-Date", "2015-08-30T12:36:00Z")},
	{"signature version 2", wire.InvalidSecurity, set("Authorization", "AWS "+exampleKey+":c2lnbmF0dXJl")},
	{"signature version 2 in the URL", wire.InvalidSecurity, func(r *http.Request) {
		r.Header.Del("Authorization")
		r.URL.RawQuery = "AWSAccessKeyId=" + exampleKey + "&SignatureVersion=2&Signature=c2lnbmF0dXJl"
	}},
}

func replaceAuthorization(old, new string) func(*http.Request) {
	return func(r *http.Request) {
		r.Header.Set("Authorization", strings.Replace(r.Header.Get("Authorization"), old, new, 1))
	}
}

func set(name, value string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Set(name, value) }
}

// credentialRejections lists invalid credentials and the expected errors.
var credentialRejections = []struct {
	name        string
	want        wire.Code
	credentials aws.Credentials
}{
	{"session token missing", wire.UnrecognizedClient,
		aws.Credentials{AccessKeyID: "ASIATEMPORARY", SecretAccessKey: "temporary"}},
	{"session token wrong", wire.UnrecognizedClient,
		aws.Credentials{AccessKeyID: "ASIATEMPORARY", SecretAccessKey: "temporary", SessionToken: "other"}},
	{"session token expired", wire.ExpiredToken,
		aws.Credentials{AccessKeyID: "ASIAEXPIRED", SecretAccessKey: "expired", SessionToken: "token"}},
	{"wrong secret", wire.InvalidSignature,
		aws.Credentials{AccessKeyID: exampleKey, SecretAccessKey: "other"}},
}

func TestSignatureRejections(t *testing.T) {
	for _, protocol := range []string{"JSON", "Query"} {
		for _, c := range signatureRejections {
			t.Run(protocol+"/"+c.want.Query()+"/"+c.name, func(t *testing.T) {
				r := signedCall(t, protocol, example)
				c.tamper(r)
				expectUnauthenticated(t, r, c.want)
			})
		}
		for _, c := range credentialRejections {
			t.Run(protocol+"/"+c.want.Query()+"/"+c.name, func(t *testing.T) {
				expectUnauthenticated(t, signedCall(t, protocol, c.credentials), c.want)
			})
		}
	}
}

func TestVerifyRejectsChangedBody(t *testing.T) {
	r := signedCall(t, "Query", example)
	r.Body = http.NoBody
	expectUnauthenticated(t, r, wire.InvalidSignature)
}

func TestDateHeaderFallback(t *testing.T) {
	v := newTestVerifier(t, "eu-west-1", exampleTime)
	r := signed(t, "GET", "http://sqs.test/", "", example, set("Date", exampleTime.Format(http.TimeFormat)))
	r.Header.Del("X-Amz-Date")
	if _, err := v.authenticate(r, nil); err == nil || err.Code != wire.InvalidSignature {
		t.Errorf("signed header removed: got %v, want InvalidSignature", err)
	}
	const authorization = "AWS4-HMAC-SHA256 Credential=" + exampleKey +
		"/20150830/eu-west-1/sqs/aws4_request,SignedHeaders=date;host,Signature="
	r.Header.Set("Authorization", authorization+"d5e09b6f0293c467355948fa45dc8f9ffe77d0aa6cb80c1280e9820869a9418b")
	if _, err := v.authenticate(r, nil); err != nil {
		t.Error(err)
	}
}

func TestPresignedRejections(t *testing.T) {
	for _, c := range []struct {
		name, old, new string
		want           wire.Code
	}{
		{"expired", "X-Amz-Date=20150830T123600Z", "X-Amz-Date=20150830T113559Z", wire.InvalidSignature},
		{"from the future", "X-Amz-Date=20150830T123600Z", "X-Amz-Date=20150830T125101Z", wire.InvalidSignature},
		{"parameter changed", "Action=PurgeQueue", "Action=DeleteQueue", wire.InvalidSignature},
		{"expiry changed", "X-Amz-Expires=3600", "X-Amz-Expires=3601", wire.InvalidSignature},
		{"expiry 0", "X-Amz-Expires=3600", "X-Amz-Expires=0", wire.IncompleteSignature},
		{"expiry over a week", "X-Amz-Expires=3600", "X-Amz-Expires=604801", wire.IncompleteSignature},
		{"non-numeric expiry", "X-Amz-Expires=3600", "X-Amz-Expires=soon", wire.IncompleteSignature},
		{"no expiry", "X-Amz-Expires=3600", "", wire.IncompleteSignature},
		{"no algorithm", "X-Amz-Algorithm=", "x=", wire.IncompleteSignature},
		{"other algorithm", "AWS4-HMAC-SHA256", "AWS4-HMAC-SHA1", wire.IncompleteSignature},
		{"no credential", "X-Amz-Credential=", "x=", wire.IncompleteSignature},
		{"no date", "X-Amz-Date=", "x=", wire.IncompleteSignature},
		{"bad date", "X-Amz-Date=2", "X-Amz-Date=x", wire.IncompleteSignature},
		{"no signed headers", "X-Amz-SignedHeaders=", "x=", wire.IncompleteSignature},
		{"no signature", "X-Amz-Signature=", "x=", wire.IncompleteSignature},
		{"duplicate date", "X-Amz-Date=", "X-Amz-Date=20150830T123600Z&X-Amz-Date=", wire.IncompleteSignature},
		{"unknown access key", exampleKey, "AKIDUNKNOWN", wire.UnrecognizedClient},
	} {
		t.Run("Query/"+c.want.Query()+"/"+c.name, func(t *testing.T) {
			r := presigned(t, example, "3600")
			if !strings.Contains(r.URL.RawQuery, c.old) {
				t.Fatalf("%s is not in %s", c.old, r.URL.RawQuery)
			}
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, c.old, c.new, 1)
			expectUnauthenticated(t, r, c.want)
		})
	}
}

func TestClockSkewAtLimit(t *testing.T) {
	for _, skew := range []time.Duration{-MaxClockSkew, MaxClockSkew} {
		v := newTestVerifier(t, "eu-west-1", exampleTime.Add(skew))
		if _, err := v.authenticate(signed(t, "GET", "http://sqs.test/", "", example, nil), nil); err != nil {
			t.Errorf("%s: %v", skew, err)
		}
	}
}

// FuzzSignature mutates the client-controlled parts of a request. The verifier must either authenticate the example key or return a
// well-formed error.
func FuzzSignature(f *testing.F) {
	good := signed(f, "GET", "http://sqs.test/?Action=ListQueues", "", example, nil)
	f.Add(good.Header.Get("Authorization"), "Action=ListQueues", "20150830T123600Z", "/")
	f.Add("", presigned(f, example, "60").URL.RawQuery, "", "/000000000000/q")
	f.Add("AWS4-HMAC-SHA256 Credential=a/b/c/d/e/f,SignedHeaders=host;;,Signature=", "%", "Sun, 30 Aug 2015 12:36:00 GMT", "//../%2F")
	f.Fuzz(func(t *testing.T, authorization, query, date, path string) {
		r := httptest.NewRequest("GET", "http://sqs.test/", nil)
		r.URL.Path, r.URL.RawQuery = path, query
		r.Header.Set("Authorization", authorization)
		r.Header.Set("X-Amz-Date", date)
		r.Header.Set("Date", date)
		accessKey, err := newTestVerifier(t, "eu-west-1", exampleTime).authenticate(r, nil)
		switch {
		case err == nil && accessKey != exampleKey:
			t.Errorf("accepted as %q", accessKey)
		case err != nil && (!err.Code.Known() || err.Text == "" || len(err.Text) > 2*wire.MaxEcho):
			t.Errorf("malformed error: %v", err)
		}
	})
}

// signedCall returns a correctly signed request of either protocol.
func signedCall(t *testing.T, protocol string, credentials aws.Credentials) *http.Request {
	if protocol == "JSON" {
		return signed(t, "POST", "http://sqs.test/000000000000/q", `{"QueueUrl":"q"}`, credentials, func(r *http.Request) {
			r.Header.Set("Content-Type", "application/x-amz-json-1.0")
			r.Header.Set("X-Amz-Target", "AmazonSQS.PurgeQueue")
		})
	}
	form := set("Content-Type", "application/x-www-form-urlencoded")
	return signed(t, "POST", "http://sqs.test/000000000000/q", "Action=PurgeQueue", credentials, form)
}

func expectUnauthenticated(t *testing.T, r *http.Request, want wire.Code) {
	t.Helper()
	body, _ := io.ReadAll(r.Body)
	if _, err := newTestVerifier(t, "eu-west-1", exampleTime).authenticate(r, body); err == nil || err.Code != want {
		t.Errorf("got %v, want %s", err, want.Query())
	}
}

func TestWrongSignatureShowsTheVerifiedHostAndPath(t *testing.T) {
	r := signed(t, http.MethodPost, "http://queues.example.org:9324/sqs/1/jobs", "", example, nil)
	r.Host = "queues.example.org"
	r.URL.Path = "/1/jobs"

	_, err := newTestVerifier(t, "", exampleTime).authenticate(r, nil)
	const want = "The request signature we calculated does not match the signature you provided. Check your secret access key and " +
		`signing method. The server verified the host "queues.example.org" and the path "/1/jobs"`
	if err == nil || err.Code != wire.InvalidSignature || !strings.HasPrefix(err.Text, want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
