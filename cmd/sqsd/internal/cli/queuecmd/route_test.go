package queuecmd

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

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
		{"--endpoint --data-dir $endpoint", adminclient.Route{}},
		{"--endpoint --admin $dir", adminclient.Route{}},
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
	serve := func(started, nodes string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/status" {
				fmt.Fprintf(w, `{"nodes":[%s]}`, nodes)
			} else if started != "" {
				fmt.Fprintf(w, "process_start_time_seconds %s\nsqsd_disk_short 0\n", started)
			}
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	single, cluster := serve("1", "{}"), serve("1", "{},{}")
	for name, c := range map[string]struct {
		admin, endpoint string
		accepted        bool
	}{
		"one process":              {single, serve("1", ""), true},
		"another server":           {single, serve("2", ""), false},
		"perhaps the same cluster": {cluster, serve("2", ""), true},
		"no metrics":               {single, serve("", ""), true},
	} {
		node := adminclient.Client{URL: c.admin, Target: &adminclient.Target{}, SQSClient: http.DefaultClient}
		if err := node.Compare(t.Context(), c.endpoint); (err == nil) != c.accepted {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
