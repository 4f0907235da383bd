package adminclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/server/admin"
)

// machine has fake servers by name. A node or an endpoint whose name starts with a, b or t belongs to the cluster of that letter.
type machine map[string]string

func newMachine(t *testing.T) machine {
	serve := func(cluster string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			isTestRoute := cluster == "t" && r.URL.Path == "/_sqsd/health/live"
			if r.URL.Path != "/health/live" && !isTestRoute {
				http.NotFound(w, r)
				return
			}
			w.Header().Set(admin.ClusterHeader, cluster)
		}
	}

	m := machine{"stopped": t.TempDir(), "unused": t.TempDir()}
	for _, name := range []string{"aNode", "aPeer", "bNode"} {
		m[name], _ = serveAtSocket(t, serve(name[:1]))
	}
	for _, name := range []string{"aPort", "aAdmin", "bPort", "bAdmin", "test", "down"} {
		server := httptest.NewServer(serve(name[:1]))
		t.Cleanup(server.Close)
		m[name] = server.Listener.Addr().String()
		if name == "down" {
			defer server.Close()
		}
	}

	balancer := httptest.NewTLSServer(serve("a"))
	t.Cleanup(balancer.Close)
	m["aBalancer"] = balancer.URL

	for name, dir := range map[string]string{"bConfig": m["bNode"], "emptyConfig": "", "invalidConfig": "~/staging"} {
		m[name] = filepath.Join(m["stopped"], name)
		if err := os.WriteFile(m[name], fmt.Appendf(nil, "data-dir \"%s\"\n", dir), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m["absent"] = filepath.Join(m["stopped"], "absent")
	m["default"] = m["down"] + "/admin"
	return m
}

// client applies settings: flags, variables, and what is in the usual places (dir) and at the default endpoints (port, admin).
func (m machine) client(t *testing.T, settings string) *Client {
	unsetVariables(t)
	c := New(&Target{}, m["default"])
	c.Usual = Places{Address: m["down"]}
	flags := pflag.NewFlagSet("", pflag.PanicOnError)
	c.AddFlags(flags)
	c.AddEndpointFlag(flags)

	for setting := range strings.FieldsSeq(settings) {
		switch key, name, _ := strings.Cut(setting, "="); {
		case key == "dir":
			c.Usual.DataDirs = append(c.Usual.DataDirs, m[name])
		case key == "port":
			c.Usual.Address = m[name]
		case key == "admin":
			c.defaultURL = m[name]
		case strings.HasPrefix(key, "--"):
			flags.Parse([]string{key, m[name]})
		default:
			t.Setenv(key, m[name])
		}
	}
	return &c
}

func (m machine) nameOf(s Server, err error) string {
	if err != nil {
		return "error"
	}
	for name, address := range m {
		if address == s.DataDir || WithScheme(address) == strings.TrimSuffix(WithScheme(s.URL), "/_sqsd/") {
			return name
		}
	}
	return s.String()
}

func TestOneRuleChoosesTheServer(t *testing.T) {
	m := newMachine(t)
	for _, c := range []struct{ settings, forQueues, forAdmin string }{
		// Flags override everything, and must agree.
		{"--data-dir=aNode AWS_ENDPOINT_URL_SQS=bPort SQSD_ADMIN=bAdmin SQSD_DATA_DIR=bNode", "aNode", "aNode"},
		{"--data-dir=stopped dir=aNode port=aPort", "stopped", "stopped"},
		{"--endpoint=aPort --admin=aAdmin AWS_ENDPOINT_URL_SQS=bPort SQSD_DATA_DIR=bNode", "aPort", "aAdmin"},
		{"--endpoint=aBalancer --data-dir=aNode", "aBalancer", "aNode"},
		{"--endpoint=bPort --data-dir=aNode", "error", "aNode"},
		{"--data-dir=aNode --admin=bAdmin", "error", "error"},
		{"--admin=aAdmin port=aPort", "aPort", "aAdmin"},
		{"--admin=aAdmin AWS_ENDPOINT_URL_SQS=bPort", "error", "aAdmin"},
		{"--admin=down port=aPort", "error", "down"},

		// An endpoint in the environment
		{"AWS_ENDPOINT_URL_SQS=aPort SQSD_ADMIN=bAdmin SQSD_DATA_DIR=bNode", "aPort", "bAdmin"},
		{"AWS_ENDPOINT_URL_SQS=down SQSD_DATA_DIR=aNode", "down", "aNode"},
		{"AWS_ENDPOINT_URL_SQS=aBalancer dir=aNode", "aBalancer", "aNode"},
		{"AWS_ENDPOINT_URL_SQS=bPort dir=aNode", "bPort", "error"},
		{"AWS_ENDPOINT_URL_SQS=bPort", "bPort", "error"},
		{"AWS_ENDPOINT_URL_SQS=aPort admin=aAdmin", "aPort", "aAdmin"},
		{"AWS_ENDPOINT_URL_SQS=aPort port=aPort admin=bAdmin", "aPort", "error"},
		{"AWS_ENDPOINT_URL_SQS=test dir=aNode", "test", "test"},
		{"SQSD_ADMIN=aAdmin SQSD_DATA_DIR=aNode", "aNode", "aAdmin"},
		{"SQSD_ADMIN=bAdmin SQSD_DATA_DIR=aNode", "error", "bAdmin"},
		{"SQSD_ADMIN= dir=aNode", "error", "error"},

		// A node in the environment, as in a container
		{"SQSD_DATA_DIR=aNode SQSD_CONFIG=bConfig dir=bNode port=bPort", "aNode", "aNode"},
		{"SQSD_DATA_DIR=stopped SQSD_CONFIG=bConfig dir=bNode port=test", "stopped", "stopped"},
		{"SQSD_DATA_DIR=unused dir=bNode port=bPort", "unused", "unused"},
		{"SQSD_DATA_DIR=unused SQSD_LISTEN=test", "test", "test"},
		{"SQSD_DATA_DIR= dir=aNode", "error", "error"},
		{"SQSD_CONFIG=bConfig dir=aNode", "bNode", "bNode"},
		{"SQSD_CONFIG=absent dir=aNode", "error", "error"},
		{"SQSD_CONFIG=emptyConfig dir=aNode", "error", "error"},
		{"SQSD_CONFIG=invalidConfig dir=aNode", "error", "error"},

		// A misspelt variable is an error where the correct one would count.
		{"SQSD_DATADIR=bNode dir=aNode", "error", "error"},
		{"SQSD_DATADIR=bNode SQSD_DATA_DIR=aNode", "error", "error"},
		{"SQSD_DATADIR=aNode SQSD_DATA_DIR=aNode", "aNode", "aNode"},
		{"SQSD_DATADIR=bNode --data-dir=aNode", "aNode", "aNode"},
		{"SQSD_CONFIG_FILE=bConfig dir=aNode", "error", "error"},
		{"SQSD_ADMIN_URL=bAdmin dir=aNode", "error", "error"},
		{"SQSD_ENDPOINT=aPort AWS_ENDPOINT_URL_SQS=aPort dir=aNode", "aPort", "aNode"},
		{"SQSD_ENDPOINT=bPort AWS_ENDPOINT_URL_SQS=aPort dir=aNode", "aPort", "error"}, // see CheckEndpointVariables
		{"SQSD_VERSION=bNode SQSD_ADMIN_LISTEN=bAdmin dir=aNode", "aNode", "aNode"},

		// Nothing is named.
		{"dir=aNode", "aNode", "aNode"},
		{"dir=stopped dir=aNode port=aPort", "aNode", "aNode"},
		{"dir=aNode dir=aPeer", "aNode", "aNode"},
		{"dir=aNode dir=bNode", "error", "error"},
		{"dir=aNode port=test", "error", "aNode"},
		{"dir=stopped port=test", "test", "default"},
	} {
		client := m.client(t, c.settings)
		if server, err := client.QueueServer(t.Context(), os.Getenv(sqsVariable)); m.nameOf(server, err) != c.forQueues {
			t.Errorf("%s: queue commands use %s (%v), want %s", c.settings, m.nameOf(server, err), err, c.forQueues)
		}
		if server, err := client.adminServer(t.Context()); m.nameOf(server, err) != c.forAdmin {
			t.Errorf("%s: admin commands use %s (%v), want %s", c.settings, m.nameOf(server, err), err, c.forAdmin)
		}
	}
}
