package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOpenAccessTrustsABrowserOnlyUnderTheNodesOwnNames(t *testing.T) {
	trust := Trust{OpenAccess: true, WebOrigins: []string{"*", "http://queues.example.org:3000"}}
	for url, want := range map[string]bool{
		"http://localhost:9320": true, "http://192.0.2.1:9320": true, "http://[2001:db8::1]:9320": true, "http://devbox:9320": true,
		"http://DevBox.local": true, "http://host.docker.internal": true, "http://queues.example.org:9320": true,
		"https://other.example.org":     true,
		"http://other.example.org:9320": false, "http://localhost.example.org": false, "http://192.0.2.1.example.org": false,
	} {
		r := httptest.NewRequest(http.MethodGet, url, nil)
		r.Header.Set("User-Agent", "Mozilla/5.0")
		if got := trust.Trusts(r); got != want {
			t.Errorf("%s: got %t", url, got)
		}
	}
}

func TestOpenAccessTrustsAProgramUnderAnyName(t *testing.T) {
	for name, c := range map[string]struct {
		header    http.Header
		isTrusted bool
	}{
		"curl":                           {http.Header{"User-Agent": {"curl/8"}}, true},
		"Node.js":                        {http.Header{"Accept-Language": {"*"}, "Sec-Fetch-Mode": {"cors"}}, true},
		"a page's POST":                  {http.Header{"Origin": {"http://other.example.org"}}, false},
		"a page with its own User-Agent": {http.Header{"User-Agent": {"curl/8"}, "Accept-Language": {""}}, false},
	} {
		r := httptest.NewRequest(http.MethodGet, "http://other.example.org", nil)
		r.Header = c.header
		if got := (Trust{OpenAccess: true}).Trusts(r); got != c.isTrusted {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
