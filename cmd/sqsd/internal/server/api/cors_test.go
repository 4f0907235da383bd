package api

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire/sigv4"

	"github.com/prometheus/client_golang/prometheus"
)

func TestCORSDeniesWebPagesWithAuthOff(t *testing.T) {
	for _, c := range []struct {
		name, method  string
		header, value string
		trusted       bool
		signed        bool // the endpoint requires signatures
		refused       bool
	}{
		{name: "a client", method: http.MethodPost},
		{name: "a form of another site", method: http.MethodPost, header: "Origin", value: "https://example.org", trusted: true, refused: true},
		{name: "an image of another site", method: http.MethodGet, header: "Sec-Fetch-Site", value: "cross-site", trusted: true, refused: true},
		{name: "a page whose name leads here", method: http.MethodGet, refused: true},
		{name: "an image, by a browser that does not say so", method: http.MethodGet,
			header: "User-Agent", value: "Mozilla/5.0 (X11)", trusted: true, refused: true},
		{name: "a program that sends GET", method: http.MethodGet, header: "User-Agent", value: "Boto/2.49.0", trusted: true},
		{name: "an address that somebody has typed", method: http.MethodGet, header: "Sec-Fetch-Site", value: "none", trusted: true},
		{name: "a signed link in a page", method: http.MethodGet, header: "Sec-Fetch-Site", value: "cross-site", signed: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := Config{
				Trusts: func(*http.Request) bool { return c.trusted }, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
			}
			if c.signed {
				cfg.SQS.Verifier = &sigv4.Verifier{}
			}
			r := httptest.NewRequest(c.method, "/000000000000/jobs?Action=DeleteQueue", nil)
			if c.header != "" {
				r.Header.Set(c.header, c.value)
			}
			served, w := false, httptest.NewRecorder()
			New(cfg).handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served = true }), nil, nil).ServeHTTP(w, r)
			if served == c.refused || (c.refused && w.Code != http.StatusForbidden) {
				t.Errorf("served: %v, with status %d", served, w.Code)
			}
		})
	}
}

func TestCORSExposesResponsesToAllowedOrigins(t *testing.T) {
	const site = "http://localhost:3000"
	for _, c := range []struct {
		name    string
		signed  bool
		origins []string
		may     bool
	}{
		{name: "nobody signs"},
		{name: "nobody signs, and another site may", origins: []string{"http://localhost:3001"}},
		{name: "nobody signs, and the site may", origins: []string{"https://example.org", site}, may: true},
		{name: "nobody signs, and all sites may", origins: []string{AnyOrigin}, may: true},
		{name: "callers sign", signed: true, may: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := Config{
				WebOrigins: c.origins, Trusts: func(*http.Request) bool { return true }, Metrics: prometheus.NewRegistry(),
				Logger: slog.New(slog.DiscardHandler),
			}
			if c.signed {
				cfg.SQS.Verifier = &sigv4.Verifier{}
			}
			served := 0
			h := New(cfg).handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ }), nil, nil)
			for _, method := range []string{http.MethodOptions, http.MethodPost} {
				r, w := httptest.NewRequest(method, "/", nil), httptest.NewRecorder()
				r.Header.Set("Origin", site)
				r.Header.Set("Sec-Fetch-Site", "cross-site")
				r.Header.Set("Access-Control-Request-Headers", "authorization,x-amz-target")
				h.ServeHTTP(w, r)
				if w.Header().Get("Access-Control-Allow-Origin") == site != c.may || w.Code == http.StatusOK != c.may {
					t.Errorf("%s is answered with status %d and %v", method, w.Code, w.Header())
				}
				asked := method == http.MethodOptions && c.may
				if w.Header().Get("Access-Control-Allow-Headers") == "authorization,x-amz-target" != asked {
					t.Errorf("%s allows %v", method, w.Header())
				}
			}
			if served == 1 != c.may {
				t.Errorf("served %d requests", served)
			}
		})
	}
}

func TestUnsignedExtensionsAreOnlyForTrustedClients(t *testing.T) {
	for name, c := range map[string]struct {
		origin                  string
		signed, trusted, served bool
	}{
		"a local program":     {trusted: true, served: true},
		"a proxied program":   {},
		"an allowed web page": {origin: "https://example.org", trusted: true},
		"a signed web page":   {origin: "https://example.org", signed: true, served: true},
	} {
		cfg := Config{
			WebOrigins: []string{AnyOrigin}, Trusts: func(*http.Request) bool { return c.trusted }, Metrics: prometheus.NewRegistry(),
			Logger: slog.New(slog.DiscardHandler),
		}
		if c.signed {
			cfg.SQS.Verifier = &sigv4.Verifier{}
		}
		served, r, w := false, httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
		r.Header.Set("X-Amz-Target", "Sqsd.Peek")
		r.Header.Set("Origin", c.origin)
		New(cfg).handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served = true }), nil, nil).ServeHTTP(w, r)
		if served != c.served || (!served && w.Code != http.StatusForbidden) {
			t.Errorf("%s: served: %t, with status %d", name, served, w.Code)
		}
	}
}

func TestCORSDenialNamesARemedyThatApplies(t *testing.T) {
	cfg := Config{Trusts: func(*http.Request) bool { return false }, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler)}
	h := New(cfg).cors(nil)
	for _, c := range []struct{ header, value, want, useless string }{
		{"Origin", "http://localhost:3000", "--web-origins", "--open-access"},
		{"User-Agent", "curl/8", "--open-access", "--web-origins"},
		{"User-Agent", "Mozilla/5.0 PowerShell/7", "send a POST", "--"},
	} {
		r, w := httptest.NewRequest(http.MethodGet, "/?Action=ListQueues", nil), httptest.NewRecorder()
		r.Header.Set(c.header, c.value)
		if h.ServeHTTP(w, r); !strings.Contains(w.Body.String(), c.want) || strings.Contains(w.Body.String(), c.useless) {
			t.Errorf("%s: got %s", c.value, w.Body)
		}
	}
}
