package queuecmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
)

func TestTopicCommandsReportWhyANamedAdminEndpointFailed(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "topic create orders", "orders")
	s.wantSaid(t, true, "topic show orders", "!Warning")

	// The proxy hides the test mode, whose admin API would be found without --admin.
	proxy := httputil.NewSingleHostReverseProxy(succeeded(url.Parse(s.Endpoint)))
	routes := http.NewServeMux()
	routes.Handle("/", proxy)
	routes.Handle("/_sqsd/", http.NotFoundHandler())
	endpoint := httptest.NewServer(routes)
	defer endpoint.Close()
	untrusted := httptest.NewTLSServer(routes)
	defer untrusted.Close()

	for _, command := range []string{"topic show orders", "topic publish orders hello --dry-run"} {
		var stderr strings.Builder
		code := Run(s.ctx, append(strings.Fields(command), "--admin", untrusted.URL, "--endpoint", endpoint.URL), io.Discard, &stderr)
		if code != 0 || !strings.Contains(stderr.String(), "unknown CA: specify the CA certificate with --ca") {
			t.Errorf("sqsd %s: exit code %d: %s", command, code, &stderr)
		}
	}
}
