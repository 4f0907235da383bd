package sigv4

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"sqsd/wire"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// These are the credentials of AWS's published examples.
const (
	exampleKey    = "AKIDEXAMPLE"
	exampleSecret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
)

var exampleTime = time.Date(2015, 8, 30, 12, 36, 0, 0, time.UTC)

// lookupExample knows three access keys: the example key, a temporary key with a session token, and an expired one.
func lookupExample(_ context.Context, accessKey string) (Credential, *wire.Error) {
	switch accessKey {
	case exampleKey:
		return Credential{Secret: exampleSecret}, nil
	case "ASIATEMPORARY":
		return Credential{Secret: "temporary", SessionToken: "token/+=", Expires: exampleTime.Add(time.Hour)}, nil
	case "ASIAEXPIRED":
		return Credential{Secret: "expired", SessionToken: "token", Expires: exampleTime}, nil
	}
	return Credential{}, nil
}

func newTestVerifier(t testing.TB, region string, now time.Time) *Verifier {
	t.Helper()
	v, err := NewVerifier(Config{Lookup: lookupExample, Region: region, Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// The request is the worked example in AWS's user guide.
func TestVerifyUserGuideExample(t *testing.T) {
	v, err := NewVerifier(Config{
		Lookup: lookupExample, service: "iam", Region: "us-east-1", Now: func() time.Time { return exampleTime },
	})
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest(http.MethodGet, "https://iam.amazonaws.com/?Action=ListUsers&Version=2010-05-08", nil)
	r.Header.Set("X-Amz-Date", "20150830T123600Z")
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential="+exampleKey+"/20150830/us-east-1/iam/aws4_request, "+
		"SignedHeaders=content-type;host;x-amz-date, Signature=5d672d79c15b13162d9279b0855cfba6789a8edb4c82c400e06b5924a6f2b5d7")
	if accessKey, err := v.authenticate(r, nil); err != nil || accessKey != exampleKey {
		t.Errorf("got %s, %v", accessKey, err)
	}
}

// authenticate runs ReadClaim and then Verify, as the HTTP handler does.
func (v *Verifier) authenticate(r *http.Request, body []byte) (accessKey string, rejection *wire.Error) {
	c, accessKey, err := v.ReadClaim(r)
	if err == nil {
		payload := sha256.Sum256(body)
		err = v.Verify(r, c, &payload)
	}
	return accessKey, err
}

// signed returns a request signed by the AWS SDK. If change is not nil, it modifies the request before signing.
func signed(t testing.TB, method, url, body string, credentials aws.Credentials, change func(*http.Request)) *http.Request {
	t.Helper()
	r := httptest.NewRequest(method, url, strings.NewReader(body))
	if change != nil {
		change(r)
	}
	sum := sha256.Sum256([]byte(body))
	err := v4.NewSigner().SignHTTP(t.Context(), credentials, r, hex.EncodeToString(sum[:]), "sqs", "eu-west-1", exampleTime)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

var (
	example   = aws.Credentials{AccessKeyID: exampleKey, SecretAccessKey: exampleSecret}
	temporary = aws.Credentials{AccessKeyID: "ASIATEMPORARY", SecretAccessKey: "temporary", SessionToken: "token/+="}
)

func TestVerifySDKHeaders(t *testing.T) {
	v := newTestVerifier(t, "eu-west-1", exampleTime.Add(time.Minute))
	for _, c := range []struct {
		name, method, url, body string
		credentials             aws.Credentials
		headers                 []string
	}{
		{"JSON", "POST", "http://sqs.test/", `{"QueueUrl":"q"}`, example, []string{"X-Amz-Target", "AmazonSQS.PurgeQueue"}},
		{"JSON with a session token", "POST", "http://sqs.test:9324/", "{}", temporary, nil},
		{"form", "POST", "http://sqs.test/000000000000/q", "Action=PurgeQueue", example, nil},
		{"parameters in the URL", "GET", "http://sqs.test/000000000000/q?Action=SendMessage&MessageBody=a%20b+c%2F%C3%A9~*'()&A=", "", example,
			nil},
		{"duplicate parameter", "GET", "http://sqs.test/?b=2&b=1&a=%20", "", example, nil},
		{"path with escapes", "GET", "http://sqs.test/a%20b/%C3%A9/c+d/e%2Ff", "", example, nil},
		{"spaces in a header", "POST", "http://sqs.test/", "{}", example, []string{"X-Custom", "  a   b  ", "X-Amz-Meta", "x"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := signed(t, c.method, c.url, c.body, c.credentials, func(r *http.Request) {
				for i := 0; i < len(c.headers); i += 2 {
					r.Header.Add(c.headers[i], c.headers[i+1])
				}
			})
			for range 2 { // the second pass uses the cached signing key
				if accessKey, err := v.authenticate(r, []byte(c.body)); err != nil || accessKey != c.credentials.AccessKeyID {
					t.Errorf("got %s, %v", accessKey, err)
				}
			}
		})
	}
}

func TestVerifySDKPresignedURLs(t *testing.T) {
	for _, credentials := range []aws.Credentials{example, temporary} {
		for lifetime, want := range map[time.Duration]bool{0: true, time.Hour: true, time.Hour + time.Second: false, -15 * time.Minute: true} {
			r := presigned(t, credentials, "3600")
			// The temporary credential expires at the same instant as the URL.
			if credentials.SessionToken != "" && lifetime == time.Hour {
				continue
			}
			accessKey, err := newTestVerifier(t, "eu-west-1", exampleTime.Add(lifetime)).authenticate(r, nil)
			if (err == nil) != want || (want && accessKey != credentials.AccessKeyID) {
				t.Errorf("%s after %s: got %q, %v", credentials.AccessKeyID, lifetime, accessKey, err)
			}
		}
	}
}

// presigned returns a request for a URL presigned by the AWS SDK.
func presigned(t testing.TB, credentials aws.Credentials, expires string) *http.Request {
	t.Helper()
	const empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	r := httptest.NewRequest("GET", "http://sqs.test/000000000000/q?Action=PurgeQueue&X-Amz-Expires="+expires, nil)
	text, _, err := v4.NewSigner().PresignHTTP(t.Context(), credentials, r, empty, "sqs", "eu-west-1", exampleTime)
	if err != nil {
		t.Fatal(err)
	}
	return httptest.NewRequest("GET", text, nil)
}

func TestSecretRotation(t *testing.T) {
	secret := exampleSecret
	v, err := NewVerifier(Config{
		Lookup: func(context.Context, string) (Credential, *wire.Error) { return Credential{Secret: secret}, nil },
		Now:    func() time.Time { return exampleTime },
	})
	if err != nil {
		t.Fatal(err)
	}
	old := signed(t, "GET", "http://sqs.test/", "", example, nil)
	if _, err := v.authenticate(old, nil); err != nil {
		t.Fatal(err)
	}
	secret = "changed"
	if _, err := v.authenticate(old, nil); err == nil || err.Code != wire.InvalidSignature {
		t.Errorf("old secret: got %v, want InvalidSignature", err)
	}
	changed := aws.Credentials{AccessKeyID: exampleKey, SecretAccessKey: secret}
	if _, err := v.authenticate(signed(t, "GET", "http://sqs.test/", "", changed, nil), nil); err != nil {
		t.Errorf("new secret was rejected: %v", err)
	}
}

func TestVerifyRejectsEmptySecret(t *testing.T) {
	v, err := NewVerifier(Config{
		Lookup: func(context.Context, string) (Credential, *wire.Error) { return Credential{}, nil },
		Now:    func() time.Time { return exampleTime },
	})
	if err != nil {
		t.Fatal(err)
	}
	r := signed(t, "GET", "http://sqs.test/", "", aws.Credentials{AccessKeyID: exampleKey, SecretAccessKey: ""}, nil)
	if _, err := v.authenticate(r, nil); err == nil || err.Code != wire.UnrecognizedClient {
		t.Errorf("got %v", err)
	}
}

func BenchmarkVerify(b *testing.B) {
	body := strings.Repeat("x", 1024)
	r := signed(b, "POST", "http://sqs.test/", body, example, nil)
	v := newTestVerifier(b, "eu-west-1", exampleTime)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := v.authenticate(r, []byte(body)); err != nil {
			b.Fatal(err)
		}
	}
}

// Each user has a signing key. So does each region of one user, which is simpler to set up.
func TestWorkIsBounded(t *testing.T) {
	allocations := func(keys int) float64 {
		v, requests := newTestVerifier(t, "", exampleTime), make([]*http.Request, keys)
		for i := range requests {
			requests[i] = signedForRegion(t, "r"+strconv.Itoa(i))
		}
		return testing.AllocsPerRun(1, func() {
			for _, r := range requests {
				if _, err := v.authenticate(r, nil); err != nil {
					t.Fatal(err)
				}
			}
		}) / float64(keys)
	}
	const newHash = 10 // a collection may empty a key's pool
	if few, many := allocations(20), allocations(2000); many > few+newHash {
		t.Errorf("a request makes %v allocations among 20 signing keys, but %v among 2,000", few, many)
	}
}

func signedForRegion(t *testing.T, region string) *http.Request {
	r := httptest.NewRequest("GET", "http://sqs.test/", nil)
	err := v4.NewSigner().SignHTTP(t.Context(), example, r, hex.EncodeToString(sha256.New().Sum(nil)), "sqs", region, exampleTime)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSigningKeyCacheIsBounded(t *testing.T) {
	v := newTestVerifier(t, "", exampleTime)
	const fitting = 10
	for i := range fitting { // signing that much would be slow
		v.cacheKey(&signature{scope: signingScope{region: strings.Repeat("x", maxCachedBytes/fitting-signingKeyBytes-i)}}, &signingKey{})
	}
	for i := range 10 {
		r := signedForRegion(t, "r"+strconv.Itoa(i))
		tampered := r.Clone(t.Context())
		tampered.Header.Set("Authorization", r.Header.Get("Authorization")+"0")
		before := v.keys.Len()
		if _, err := v.authenticate(tampered, nil); err == nil || v.keys.Len() != before {
			t.Fatalf("invalid signature: got %v and %d cached keys, want an error and no new key", err, v.keys.Len())
		}
		if _, err := v.authenticate(r, nil); err != nil || v.keys.Len() != fitting+i {
			t.Fatalf("%v, %d keys", err, v.keys.Len())
		}
	}
}

func TestNewVerifierRequiredFields(t *testing.T) {
	for _, config := range []Config{{}, {Lookup: lookupExample}, {Now: time.Now}} {
		if _, err := NewVerifier(config); err == nil {
			t.Errorf("%+v was accepted", config)
		}
	}
}
