package queuecmd

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/wire"
)

const localURL = "https://node.example:8443"

// fakeNode serves an admin socket in a new directory.
func fakeNode(t *testing.T, address string) (dir string) {
	dir, err := os.MkdirTemp("", "node") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	l, err := admin.ListenAtSocket(dir)
	if err != nil {
		t.Fatal(err)
	}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /endpoint", func(w http.ResponseWriter, _ *http.Request) {
		json.MarshalWrite(w, admin.Endpoint{URL: localURL, Address: address})
	})
	server := &http.Server{Handler: routes}
	go server.Serve(l)
	t.Cleanup(func() {
		server.Close()
		os.RemoveAll(dir)
	})
	return dir
}

func fileWith(t *testing.T, content string) string {
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// setOnly replaces the variables of AWS and sqsd with those in env, which has one per line.
func setOnly(t *testing.T, env string) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") || strings.HasPrefix(name, "SQSD_") {
			t.Setenv(name, "")
			os.Unsetenv(name)
		}
	}
	for entry := range strings.Lines("AWS_CONFIG_FILE=absent\nAWS_SHARED_CREDENTIALS_FILE=absent\n" + env) {
		name, value, _ := strings.Cut(strings.TrimSpace(entry), "=")
		t.Setenv(name, value)
	}
}

func TestOnlyAUserWithoutCredentialsOrWithDataDirIsAnAdministrator(t *testing.T) {
	const own, other = "127.0.0.1:8443", "http://127.0.0.1:1"
	node := fakeNode(t, own)
	keys := "AWS_SHARED_CREDENTIALS_FILE=" + fileWith(t, "[default]\naws_access_key_id = a\naws_secret_access_key = b\n")
	for name, c := range map[string]struct {
		env     string // a variable per line, because paths may have spaces
		dataDir string
		want    string // the endpoint, or empty for the socket
	}{
		"no credentials":           {"", "", ""},
		"a role for AWS":           {roleVariables(t, "sts.amazonaws.com"), "", ""},
		"--data-dir and a key":     {keys, node, ""},
		"an endpoint":              {"AWS_ENDPOINT_URL=" + other, "", other},
		"a key":                    {"AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b", "", "http://" + own},
		"a role":                   {roleVariables(t, "sqsd") + "AWS_ENDPOINT_URL_STS=" + fakeSTS(t), "", "http://" + own},
		"a key without its secret": {"AWS_ACCESS_KEY_ID=a", "", "http://" + own},
		"a default profile":        {keys, "", "http://" + own},
		"a profile without a key":  {"AWS_PROFILE=p\nAWS_CONFIG_FILE=" + fileWith(t, "[profile p]\nregion = a\n"), "", "http://" + own},
	} {
		t.Run(name, func(t *testing.T) {
			setOnly(t, "SQSD_DATA_DIR="+node+"\n"+c.env)
			s := newSession("")
			s.admin.DataDir = c.dataDir
			err := s.open(t.Context())
			if err != nil || s.viaSocket != (c.want == "") || s.Endpoint != cmp.Or(c.want, localURL) {
				t.Errorf("endpoint %q, socket %t, error %v; want %q", s.Endpoint, s.viaSocket, err, c.want)
			}
		})
	}
}

func TestEmptyEndpointVariableDoesNotSelectTheNextServer(t *testing.T) {
	const next = "http://127.0.0.1:1"
	profile := "AWS_CONFIG_FILE=" + fileWith(t, "[default]\nendpoint_url = "+next+"\n")
	for name, c := range map[string]struct {
		env                string
		forTopics, isError bool
	}{
		"before a node":            {"AWS_ENDPOINT_URL_SQS=\nSQSD_DATA_DIR=" + fakeNode(t, ""), false, true},
		"before a variable":        {"AWS_ENDPOINT_URL_SQS=\nAWS_ENDPOINT_URL=" + next, false, true},
		"before a profile":         {"AWS_ENDPOINT_URL=\n" + profile, false, true},
		"for topics":               {"AWS_ENDPOINT_URL_SNS=\nAWS_ENDPOINT_URL=" + next, true, true},
		"for another service":      {"AWS_ENDPOINT_URL_SNS=\nAWS_ENDPOINT_URL=" + next, false, false},
		"after the one that names": {"AWS_ENDPOINT_URL=\nAWS_ENDPOINT_URL_SQS=" + next, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			setOnly(t, c.env)
			s := newSession("")
			s.forTopics = c.forTopics
			if err := s.open(t.Context()); (err != nil) != c.isError {
				t.Errorf("endpoint %q, error %v", s.Endpoint, err)
			}
		})
	}
}

func TestQueueURLMustBelongToTheServer(t *testing.T) {
	other := startFileServer(t)
	other.wantSaid(t, true, "queue create jobs", "jobs")
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs", "jobs")
	s.wantSaid(t, true, "topic create news", "news")

	balancer := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(succeeded(url.Parse(s.Endpoint))))
	defer balancer.Close()

	for _, command := range []string{
		"queue purge %s --yes", "queue create mail --dead-letter-queue %s", "topic subscribe news %s", "queue list %s",
	} {
		at := func(endpoint string) string { return fmt.Sprintf(command, endpoint+"/000000000000/jobs") }
		s.wantSaid(t, false, at(other.Endpoint), "are different servers: to use the server in the URL, specify --endpoint "+other.Endpoint)
		s.wantSaid(t, true, at(balancer.URL), "")
	}
}

func TestQueueURLOfAStoppedNodeNeedsAFlagThatNamesTheServer(t *testing.T) {
	running := startFileServer(t).Endpoint
	stopped := httptest.NewServer(nil)
	stopped.Close()

	for _, flag := range []string{"", running} {
		for _, forWorker := range []bool{false, true} {
			setOnly(t, "AWS_ENDPOINT_URL="+running)
			s := newSession("")
			s.Endpoint = flag
			s.forWorker = forWorker
			succeeded(s.references.Resolve(wire.QueueKind, stopped.URL+"/000000000000/jobs"))
			if err := s.open(t.Context()); err != nil {
				t.Fatal(err)
			}

			if err := s.confirmReferences(t.Context()); (err == nil) != (flag != "") {
				t.Errorf("--endpoint %q, worker %t: got %v", flag, forWorker, err)
			}
		}
	}
}

func TestEndpointVariablesMustNameOneServer(t *testing.T) {
	own, other := startFileServer(t).Endpoint, startFileServer(t).Endpoint
	balancer := httptest.NewServer(httputil.NewSingleHostReverseProxy(succeeded(url.Parse(own))))
	defer balancer.Close()

	for name, c := range map[string]struct {
		env, flag          string
		forTopics, isError bool
	}{
		"SNS elsewhere":               {"AWS_ENDPOINT_URL_SNS=" + other, "", true, true},
		"SNS elsewhere, for queues":   {"AWS_ENDPOINT_URL_SNS=" + other, "", false, false},
		"SNS elsewhere, with a flag":  {"AWS_ENDPOINT_URL_SNS=" + other, own, true, false},
		"SNS at a load balancer":      {"AWS_ENDPOINT_URL_SNS=" + balancer.URL, "", true, false},
		"other services elsewhere":    {"AWS_ENDPOINT_URL=" + other, "", true, false},
		"an unknown name":             {"SQSD_ENDPOINT=" + other, "", false, true},
		"an unknown name and a flag":  {"SQSD_ENDPOINT=" + other, own, false, false},
		"an unknown name that agrees": {"SQSD_ENDPOINT=" + own, "", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			setOnly(t, "AWS_ENDPOINT_URL_SQS="+own+"\n"+c.env)
			s := newSession("")
			s.Endpoint = c.flag
			s.forTopics = c.forTopics
			if err := s.open(t.Context()); (err != nil) != c.isError || (err == nil && s.snsEndpoint != own) {
				t.Errorf("SNS endpoint %q, error %v", s.snsEndpoint, err)
			}
		})
	}
}
