package api

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"testing"

	"sqsd/cmd/sqsd/internal/auth"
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

func TestOnlyAllowedRequestsThatHideTheirClientAreReportedAsProxied(t *testing.T) {
	const header, outside = "X-Forwarded-For", "203.0.113.9"
	for _, c := range []struct {
		name, header, value string
		mode                Forwarded
		err                 *wire.Error
		noPolicies, want    bool
	}{
		{name: "another address", header: header, value: outside, want: true},
		{name: "nginx's header", header: "X-Real-IP", value: outside, want: true},
		{name: "the standard header", header: "Forwarded", value: "for=" + outside, want: true},
		{name: "plain HTTP before the proxy", header: "X-Forwarded-Proto", value: "http", want: true},
		{name: "TLS before the proxy", header: "X-Forwarded-Proto", value: "https"},
		{name: "a sidecar", header: header, value: "127.0.0.1"},
		{name: "the connection's address", header: header, value: outside + ", 192.0.2.1"},
		{name: "a trusted proxy", header: header, value: outside, mode: TrustForwarded},
		{name: "a denied client", header: header, value: outside, err: wire.Errorf(wire.AccessDenied, "no")},
		{name: "policies are off", header: header, value: outside, noPolicies: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got, want []auth.Proxied
			e := &Endpoint{cfg: Config{OnProxied: func(p auth.Proxied) { got = append(got, p) }}}
			e.Reconfigure(httpapi.Config{Policies: !c.noPolicies}, c.mode)
			r := httptest.NewRequest(http.MethodPost, "https://inner/", nil)
			r.Header.Set(c.header, c.value)

			e.reportProxied(r, &httpapi.Observed{Caller: "AKIA", Topic: "events", Err: c.err})
			if c.want {
				isScheme := c.header == "X-Forwarded-Proto"
				want = append(want, auth.Proxied{
					AccessKey: "AKIA", Resource: wire.Topic("events"), Proxy: netip.MustParseAddr("192.0.2.1"),
					HidesAddress: !isScheme, HidesPlainHTTP: isScheme,
				})
			}
			if !slices.Equal(got, want) {
				t.Errorf("reported %+v, want %+v", got, want)
			}
		})
	}
}
