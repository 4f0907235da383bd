package sigv4

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

// unreserved lists the characters that URI encoding leaves unchanged.
const unreserved = "-._~0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// published holds the cases of the aws-c-auth SigV4 test suite that use path normalization and are valid HTTP. The test adds the Host and
// X-Amz-Date headers to each.
var published = []struct{ name, request, headers, body, signature string }{
	{"get-header-key-duplicate", "GET /", "My-Header1:value2\nMy-Header1:value2\nMy-Header1:value1", "",
		"c9d5ea9f3f72853aea855b47ea873832890dbdd183b4468f858259531a5138ea"},
	{"get-header-value-multiline", "GET /", "My-Header1:value1\n  value2\n     value3", "",
		"cfd34249e4b1c8d6b91ef74165d41a32e5fab3306300901bb65a51a73575eefd"},
	{"get-header-value-order", "GET /", "My-Header1:value4\nMy-Header1:value1\nMy-Header1:value3\nMy-Header1:value2", "",
		"08c7e5a9acfcfeb3ab6b2185e75ce8b1deb5e634ec47601a50643f830c755c01"},
	{"get-header-value-trim", "GET /", "My-Header1: value1\nMy-Header2: \"a   b   c\"", "",
		"acc3ed3afb60bb290fc8d2dd0098b9911fcaa05412b367055dee359757a9c736"},
	{"get-relative-normalized", "GET /example/..", "", "",
		"5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"},
	{"get-relative-relative-normalized", "GET /example1/example2/../..", "", "",
		"5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"},
	{"get-slash-dot-slash-normalized", "GET /./", "", "",
		"5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"},
	{"get-slash-normalized", "GET //", "", "",
		"5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"},
	{"get-slash-pointless-dot-normalized", "GET /./example", "", "",
		"ef75d96142cf21edca26f06005da7988e4f8dc83a165a80865db7089db637ec5"},
	{"get-slashes-normalized", "GET //example//", "", "",
		"9a624bd73a37c9a373b5312afbebe7a714a789de108f0bdfe846570885f57e84"},
	{"get-unreserved", "GET /" + unreserved, "", "",
		"07ef7494c76fa4850883e2b006601f940f8a34d404d0cfa977f52a65bbf5f24f"},
	{"get-vanilla-empty-query-key", "GET /?Param1=value1", "", "",
		"a67d582fa61cc504c4bae71f336f98b97f1ea3c7a6bfe1b6e45aec72011b9aeb"},
	{"get-vanilla-query-order-encoded", "GET /?Param-3=Value3&Param=Value2&%E1%88%B4=Value1", "", "",
		"371d3713e185cc334048618a97f809c9ffe339c62934c032af5a0e595648fcac"},
	{"get-vanilla-query-order-key-case", "GET /?Param2=value2&Param1=value1", "", "",
		"b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500"},
	{"get-vanilla-query-unreserved", "GET /?" + unreserved + "=" + unreserved,
		"",
		"", "9c3e54bfcdf0b19771a7f523ee5669cdf59bc7cc0884027167c21bb143a40197"},
	{"get-vanilla-query", "GET /", "", "",
		"5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"},
	{"get-vanilla-utf8-query", "GET /?ሴ=bar", "", "",
		"2cdec8eed098649ff3a119c94853b13c643bcf08f8b0a1d91e12c9027818dd04"},
	{"get-vanilla-with-session-token", "GET /",
		"X-Amz-Security-Token:6e86291e8372ff2a2260956d9b8aae1d763fbf315fa00fa31553b73ebf194267",
		"", "07ec1639c89043aa0e3e2de82b96708f198cceab042d4a97044c66dd9f74e7f8"},
	{"get-vanilla", "GET /", "", "",
		"5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"},
	{"post-header-key-case", "POST /", "", "",
		"5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b"},
	{"post-header-key-sort", "POST /", "My-Header1:value1", "",
		"c5410059b04c1ee005303aed430f6e6645f61f4dc9e1461ec8f8916fdf18852c"},
	{"post-header-value-case", "POST /", "My-Header1:VALUE1", "",
		"cdbc9802e29d2942e5e10b5bccfdd67c5f22c7c4e8ae67b53629efa58b974b7d"},
	{"post-vanilla-empty-query-value", "POST /?Param1=value1", "", "",
		"28038455d6de14eafc1f9222cf5aa6f1a96197d7deb8263271d420d138af7f11"},
	{"post-vanilla-query", "POST /?Param1=value1", "", "",
		"28038455d6de14eafc1f9222cf5aa6f1a96197d7deb8263271d420d138af7f11"},
	{"post-vanilla", "POST /", "", "",
		"5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b"},
	{"post-x-www-form-urlencoded-parameters", "POST /",
		"Content-Type:application/x-www-form-urlencoded; charset=utf-8\nContent-Length:13\n" +
			"x-amz-content-sha256:9095672bbd1f56dfc5b65f3e153adc8731a4a654192329106275f4c7b24d0b6e",
		"Param1=value1", "328d1b9eaadca9f5818ef05e8392801e091653bafec24fcab71e7344e7f51422"},
	{"post-x-www-form-urlencoded", "POST /",
		"Content-Type:application/x-www-form-urlencoded\nContent-Length:13\n" +
			"x-amz-content-sha256:9095672bbd1f56dfc5b65f3e153adc8731a4a654192329106275f4c7b24d0b6e",
		"Param1=value1", "d3875051da38690788ef43de4db0d8f280229d82040bfac253562e56c3f20e0b"},
}

// parseSigned parses a raw request as a server would, after adding an Authorization header that lists every header as signed.
func parseSigned(t *testing.T, line, headers, body, signature string) *http.Request {
	t.Helper()
	var names []string
	for line := range strings.SplitSeq(headers, "\n") {
		if name, _, ok := strings.Cut(line, ":"); ok && !strings.HasPrefix(line, " ") {
			names = append(names, strings.ToLower(name))
		}
	}
	slices.Sort(names)
	text := fmt.Sprintf("%s HTTP/1.1\n%s\nAuthorization: AWS4-HMAC-SHA256 Credential=%s/20150830/us-east-1/service/aws4_request, "+
		"SignedHeaders=%s, Signature=%s\n\n%s", line, headers, exampleKey, strings.Join(slices.Compact(names), ";"), signature, body)
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(strings.ReplaceAll(text, "\n", "\r\n"))))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestVerifyPublishedVectors(t *testing.T) {
	for _, c := range published {
		t.Run(c.name, func(t *testing.T) {
			headers := strings.TrimSpace("Host:example.amazonaws.com\nX-Amz-Date:20150830T123600Z\n" + c.headers)
			r := parseSigned(t, c.request, headers, c.body, c.signature)
			v, err := NewVerifier(Config{
				Lookup: func(context.Context, string) (Credential, *wire.Error) {
					return Credential{Secret: exampleSecret, SessionToken: r.Header.Get("X-Amz-Security-Token")}, nil
				},
				Now: func() time.Time { return exampleTime }, Region: "us-east-1", service: "service",
			})
			if err != nil {
				t.Fatal(err)
			}
			if accessKey, err := v.authenticate(r, []byte(c.body)); err != nil || accessKey != exampleKey {
				t.Errorf("got %s, %v", accessKey, err)
			}
		})
	}
}
