package queuecmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
)

func TestFlagsOverrideTheEnvironmentAndTheDefaults(t *testing.T) {
	for _, c := range []struct {
		given string
		want  adminclient.Route
	}{
		{"", adminclient.Route{Socket: true, CheckAdmin: true}},
		{"key", adminclient.Route{CheckAdmin: true}},
		{"$dir", adminclient.Route{Socket: true, CheckEndpoint: true}},
		{"$dir key", adminclient.Route{CheckEndpoint: true}},
		{"$admin $dir", adminclient.Route{CheckEndpoint: true}},
		{"$endpoint $admin $dir", adminclient.Route{EndpointFirst: true, CheckAdmin: true}},
		{"--endpoint", adminclient.Route{EndpointFirst: true, CheckAdmin: true}},
		{"--endpoint $endpoint $admin $dir", adminclient.Route{EndpointFirst: true, CheckAdmin: true}},
		{"--data-dir", adminclient.Route{Socket: true, CheckEndpoint: true}},
		{"--data-dir $admin key", adminclient.Route{Socket: true, CheckEndpoint: true}},
		{"--data-dir --admin", adminclient.Route{Socket: true, CheckEndpoint: true}},
		{"--data-dir $endpoint", adminclient.Route{Socket: true, CheckEndpoint: true}},
		{"--admin $dir", adminclient.Route{CheckEndpoint: true}},
		{"--admin $endpoint", adminclient.Route{CheckEndpoint: true}},
		{"--endpoint --data-dir $endpoint", adminclient.Route{CheckAdmin: true, BothNamed: true}},
		{"--endpoint --admin $dir", adminclient.Route{CheckAdmin: true, BothNamed: true}},
	} {
		has := func(word string) bool { return strings.Contains(c.given, word) }
		got := chooseRoute(choices{
			endpointFlag: has("--endpoint"), dataDirFlag: has("--data-dir"), adminFlag: has("--admin"),
			endpointVariable: has("$endpoint"), adminVariable: has("$admin"), nodeVariable: has("$dir"), clientSettings: has("key"),
		})
		if got != c.want {
			t.Errorf("%q: got %+v, want %+v", c.given, got, c.want)
		}
	}
}

func TestSameServerDetection(t *testing.T) {
	// The first version is the node's own. Without any, the server is not sqsd.
	serve := func(cluster, started string, versions ...string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case len(versions) == 0:
				http.NotFound(w, r)
			case r.URL.Path == "/health/live":
				w.Header().Set(admin.ClusterHeader, cluster)
				fmt.Fprintln(w, "live")
			case r.URL.Path == "/status":
				fmt.Fprintf(w, `{"nodes":[{"report":{"version":"%s"}}]}`, strings.Join(versions, `"}},{"report":{"version":"`))
			case started != "":
				fmt.Fprintf(w, "process_start_time_seconds %s\nsqsd_build_info{version=%q} 1\n", started, versions[0])
			}
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	const different adminclient.Match = -1
	cluster, oldSingle, oldNode := serve("a", "1", "new", "new"), serve("", "1", "old"), serve("", "2", "old")
	for name, c := range map[string]struct {
		admin, endpoint string
		want            adminclient.Match
	}{
		"another node":                {cluster, serve("a", "2", "new"), adminclient.Certain},
		"another cluster":             {cluster, serve("b", "1", "new"), different},
		"not sqsd":                    {cluster, serve("", ""), adminclient.Unknown},
		"a version that no node runs": {cluster, oldNode, different},
		"a rolling upgrade":           {serve("a", "1", "new", "old"), oldNode, adminclient.Plausible},
		"an unreachable node":         {serve("a", "1", "new", ""), oldNode, adminclient.Plausible},
		"an old cluster":              {serve("", "1", "old", "old"), oldNode, adminclient.Plausible},
		"one old process":             {oldSingle, serve("", "1", "old"), adminclient.Certain},
		"two old servers":             {oldSingle, oldNode, different},
		"hidden metrics":              {oldSingle, serve("", "", "old"), adminclient.Plausible},
	} {
		node := adminclient.Client{URL: c.admin, Target: &adminclient.Target{}, SQSClient: http.DefaultClient}
		got, err := node.Compare(t.Context(), c.endpoint)
		if err != nil {
			got = different
		}
		if got != c.want {
			t.Errorf("%s: got %d (%v), want %d", name, got, err, c.want)
		}
	}
}
