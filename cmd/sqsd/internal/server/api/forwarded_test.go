package api

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"testing"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

func TestForwardedHeadersSetSchemeAndHost(t *testing.T) {
	for _, c := range []struct {
		name, proto, host  string
		wantScheme, wantAs string
	}{
		{"both", "https", "queues.example.org", "https", "queues.example.org"},
		{"a port", "https", "queues.example.org:8443", "https", "queues.example.org:8443"},
		{"an address", "http", "[2001:db8::1]:80", "http", "[2001:db8::1]:80"},
		{"neither", "", "", "", "inner:9324"},
		{"only the scheme", "https", "", "https", "inner:9324"},
		{"a scheme that is none", "gopher", "queues.example.org", "", "queues.example.org"},
		{"a host with a path", "https", "queues.example.org/x", "https", "inner:9324"},
		{"an address that is none", "https", "[00]", "https", "inner:9324"},
		{"a list of hosts", "https", "a.example.org, b.example.org", "https", "inner:9324"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := httptest.NewRequest(http.MethodPost, "/000000000000/q?a=b", nil)
			r.Host = "inner:9324"
			r.Header.Set("X-Forwarded-Proto", c.proto)
			r.Header.Set("X-Forwarded-Host", c.host)
			trustForwarded(http.HandlerFunc(func(_ http.ResponseWriter, seen *http.Request) {
				if seen.URL.Scheme != c.wantScheme || seen.Host != c.wantAs || seen.URL.RequestURI() == "" {
					t.Errorf("the handler sees %q and %q, want %q and %q", seen.URL.Scheme, seen.Host, c.wantScheme, c.wantAs)
				}
			})).ServeHTTP(httptest.NewRecorder(), r)
			if r.Host != "inner:9324" || r.URL.Scheme != "" {
				t.Errorf("the server's own request was changed: %q, %q", r.URL.Scheme, r.Host)
			}
		})
	}
}

func TestClientAddressIsLastForwardedFor(t *testing.T) {
	for _, c := range []struct {
		name string
		by   []string
		want string // empty if the request is rejected
	}{
		{"no proxy has said it", nil, "192.0.2.1:1234"},
		{"one address", []string{"203.0.113.9"}, "203.0.113.9"},
		{"with a port", []string{"[2001:db8::1]:80"}, "2001:db8::1"},
		{"behind what the client has sent", []string{"10.0.0.7, 203.0.113.9"}, "203.0.113.9"},
		{"in a line of its own", []string{"10.0.0.7", "203.0.113.9"}, "203.0.113.9"},
		{"no address", []string{"203.0.113.9, unknown"}, ""},
		{"nothing", []string{""}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, seen := httptest.NewRequest(http.MethodPost, "/", nil), ""
			if c.by != nil {
				r.Header["X-Forwarded-For"] = c.by
			}
			w := httptest.NewRecorder()
			trustForwarded(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen = r.RemoteAddr })).ServeHTTP(w, r)
			if seen != c.want || (w.Code == http.StatusBadRequest) != (c.want == "") {
				t.Errorf("the client is %q with status %d, want %q", seen, w.Code, c.want)
			}
		})
	}
}

// FuzzForwarded fuzzes the headers that a proxy may forward from any client, because queue URLs are built from them.
func FuzzForwarded(f *testing.F) {
	f.Add("https", "queues.example.org:8443", "2001:db8::1")
	f.Add("javascript", "a/b?c#d", "10.0.0.1, 10.0.0.2")
	f.Fuzz(func(t *testing.T, scheme, host, client string) {
		r := httptest.NewRequest(http.MethodPost, "/000000000000/q", nil)
		r.Header = http.Header{"X-Forwarded-Proto": {scheme}, "X-Forwarded-Host": {host}, "X-Forwarded-For": {client}}
		trustForwarded(http.HandlerFunc(func(_ http.ResponseWriter, seen *http.Request) {
			made, err := url.Parse("http://" + seen.Host + "/000000000000/q")
			if err != nil || made.Host != seen.Host || made.Path != "/000000000000/q" || made.User != nil {
				t.Errorf("a queue's URL would be %v, %v", made, err)
			}
			if _, err := netip.ParseAddr(seen.RemoteAddr); err != nil && seen.RemoteAddr != r.RemoteAddr {
				t.Errorf("the client's address is %q", seen.RemoteAddr)
			}
		})).ServeHTTP(httptest.NewRecorder(), r)
	})
}

func TestPoliciesDoNotTakeAProxysConnectionForTheClients(t *testing.T) {
	const forwardedFor, outside, connection, hidden = "X-Forwarded-For", "203.0.113.9", "192.0.2.1", "invalid IP"
	for name, c := range map[string]struct {
		mode        Forwarded
		headers     []string
		wantAddress string
		wantPlain   bool
	}{
		"a direct client":             {wantAddress: connection},
		"another address":             {headers: []string{forwardedFor, outside}, wantAddress: hidden},
		"no address":                  {headers: []string{forwardedFor, "unknown"}, wantAddress: hidden},
		"nginx's header":              {headers: []string{"X-Real-IP", outside, forwardedFor, "127.0.0.1"}, wantAddress: hidden},
		"the standard header":         {headers: []string{"Forwarded", "for=" + outside}, wantAddress: hidden},
		"a proxy before a sidecar":    {headers: []string{forwardedFor, outside, forwardedFor, "127.0.0.1"}, wantAddress: hidden},
		"a sidecar":                   {headers: []string{forwardedFor, "127.0.0.1"}, wantAddress: connection},
		"the connection's address":    {headers: []string{forwardedFor, connection}, wantAddress: connection},
		"plain HTTP before the proxy": {headers: []string{"X-Forwarded-Proto", "http"}, wantAddress: connection, wantPlain: true},
		"TLS before the proxy":        {headers: []string{"X-Forwarded-Proto", "https"}, wantAddress: connection},

		"an ignored proxy":                {IgnoreForwarded, []string{forwardedFor, outside, "X-Forwarded-Proto", "http"}, connection, false},
		"a trusted proxy":                 {TrustForwarded, []string{forwardedFor, "10.0.0.1, " + outside}, outside, false},
		"a trusted proxy, another header": {TrustForwarded, []string{"X-Real-IP", outside}, hidden, false},
	} {
		e := &Endpoint{}
		e.Reconfigure(httpapi.Config{}, c.mode)
		var got *wire.Access
		observe := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got = e.front.Load().sqs.Access(r) })

		r := httptest.NewRequest(http.MethodPost, "https://inner/", nil)
		for header := range slices.Chunk(c.headers, 2) {
			r.Header.Add(header[0], header[1])
		}
		e.forwarded(observe).ServeHTTP(httptest.NewRecorder(), r)
		if got.Address.String() != c.wantAddress || got.Secure == c.wantPlain {
			t.Errorf("%s: policies see %+v", name, got)
		}
	}
}

func TestConsoleNeverTrustsTheAddressInAHeader(t *testing.T) {
	e := &Endpoint{}
	e.Reconfigure(httpapi.Config{}, TrustForwarded)
	r := httptest.NewRequest(http.MethodGet, "/console/", nil)
	r.Header.Set("X-Forwarded-For", "10.0.0.1")
	if got := e.ConsoleAccess(r).Address; got.IsValid() {
		t.Errorf("policies see the address %s", got)
	}
}
