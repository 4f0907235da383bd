package queuecmd

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
)

const localURL = "https://node.example:8443"

// fakeNode serves an admin socket in a new directory. Without an address it is a release that lacks the route.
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
	if address != "" {
		routes.HandleFunc("GET /endpoint", func(w http.ResponseWriter, _ *http.Request) {
			json.MarshalWrite(w, admin.Endpoint{URL: localURL, Address: address})
		})
	}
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

func foundIn(dir, address string) func(*session) {
	return func(s *session) { s.admin.Usual = adminclient.Places{DataDirs: []string{dir}, Address: address} }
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

func TestAdminSocketSelection(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	busy, node := taken.Addr().String(), fakeNode(t, "127.0.0.1:8443")
	conf := fileWith(t, "newer-setting 1\ndata-dir /absent\ndata-dir \""+node+"\" # moved\n")
	keys := fileWith(t, "[default]\naws_access_key_id = a\naws_secret_access_key = b\n")
	named := "SQSD_DATA_DIR=" + node + "\n"
	for name, c := range map[string]struct {
		env    string // a variable per line, because paths may have spaces
		set    func(*session)
		socket bool
	}{
		"no node":                  {"", nil, false},
		"the directory's variable": {named, nil, true},
		"the file's variable":      {"SQSD_CONFIG=" + conf, nil, true},
		"--data-dir":               {"", func(s *session) { s.admin.DataDir = node }, true},
		"--data-dir and variables": {"AWS_ENDPOINT_URL=http://" + busy, func(s *session) { s.admin.DataDir, s.admin.URL = node, busy }, true},
		"--data-dir and a key":     {"AWS_SHARED_CREDENTIALS_FILE=" + keys, func(s *session) { s.admin.DataDir = node }, true},
		"a key for that node": {
			"AWS_ENDPOINT_URL=" + localURL + "\nAWS_SHARED_CREDENTIALS_FILE=" + keys, func(s *session) { s.admin.DataDir = node }, false,
		},
		"the service's file":       {"", func(s *session) { s.admin.Usual.Config = conf }, true},
		"an older node":            {"SQSD_DATA_DIR=" + fakeNode(t, ""), nil, false},
		"the default server":       {"", foundIn(fakeNode(t, busy), busy), true},
		"another default server":   {"", foundIn(node, busy), false},
		"named beside that server": {named, func(s *session) { s.admin.Usual.Address = busy }, true},
		"--endpoint":               {named, func(s *session) { s.Endpoint = busy }, false},
		"--admin":                  {named, func(s *session) { s.admin.URL = busy }, false},
		"a worker":                 {named, func(s *session) { s.forWorker = true }, false},
		"an endpoint":              {named + "AWS_ENDPOINT_URL=http://" + busy, nil, false},
		"an SQS endpoint":          {named + "AWS_ENDPOINT_URL_SQS=http://" + busy, nil, false},
		"an SNS endpoint":          {named + "AWS_ENDPOINT_URL_SNS=http://" + busy, nil, false},
		"a key":                    {named + "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b", nil, false},
		"a role":                   {named + roleVariables(t, "sqsd") + "AWS_ENDPOINT_URL_STS=" + fakeSTS(t), nil, false},
		"a role for AWS":           {named + roleVariables(t, "sts.amazonaws.com"), nil, true},
		"a key without its secret": {named + "AWS_ACCESS_KEY_ID=a", nil, false},
		"a default profile":        {named + "AWS_SHARED_CREDENTIALS_FILE=" + keys, nil, false},
		"a profile without a key":  {named + "AWS_PROFILE=p\nAWS_CONFIG_FILE=" + fileWith(t, "[profile p]\nregion = a\n"), nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			setOnly(t, c.env)
			s := &session{}
			if s.admin.Target = &s.Target; c.set != nil {
				c.set(s)
			}
			if err := s.open(t.Context()); err != nil || s.viaSocket != c.socket {
				t.Errorf("endpoint %q, error %v; want the socket: %t", s.Endpoint, err, c.socket)
			}
		})
	}
}

func TestConfigurationFileDoesNotRedirectACommandForAnotherServer(t *testing.T) {
	t.Setenv("SQSD_DATA_DIR", "")
	t.Setenv("SQSD_CONFIG", fileWith(t, "data-dir \""+fakeNode(t, "")+"\"\n"))
	c := adminclient.Client{Target: &adminclient.Target{Endpoint: localURL}}
	if err := c.GetJSON(t.Context(), "/status", nil); err == nil || !strings.Contains(err.Error(), "cannot determine the admin endpoint") {
		t.Errorf("got error %v, want a request for --data-dir or --admin", err)
	}
}
