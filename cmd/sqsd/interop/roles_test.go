//go:build interop

package interop

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"

	"sqsd/cmd/sqsd/internal/server/auth/oidc/oidctest"
	"sqsd/cmd/sqsd/interop/install"
	"sqsd/jepsen/harness"
)

// roleClient is a program that knows nothing about roles. Its last argument is the name of its queue.
type roleClient struct {
	name, source string
	packages     install.Packages
	command      []string
}

var roleClients = []roleClient{
	{"python", "roles/round_trips.py", install.Python("python"), []string{"bin/python", "round_trips.py"}},
	{"go", "roles/round_trips.go", install.Packages{}, []string{"./roles"}},
	{"javascript", "roles/round_trips.mjs", install.Node("javascript"), []string{"node", "round_trips.mjs"}},
	{"java", "roles/RoundTrips.java", install.Maven("java"),
		[]string{"java", "-XX:TieredStopAtLevel=1", "-cp", "target/dependency/*", "RoundTrips.java"}},
}

// TestRoleSessionsAreRenewedWithoutAFailedRequest configures four SDKs as docs/operate/roles.md says. ROLE_SESSION sets the session length.
// Above 15m, no SDK renews before every request; the test then takes two sessions, and needs a longer -timeout.
func TestRoleSessionsAreRenewedWithoutAFailedRequest(t *testing.T) {
	t.Parallel()
	if os.Getenv(namespaceVariable) == "" {
		began := time.Now()
		installRoleClients(t)
		installed := time.Since(began)
		defer func() { ran(t, installed, time.Since(began)-installed, "") }()
		rerunInNamespace(t)
		return
	}
	startLoopback(t)
	s := startRoleSite(t, ok(time.ParseDuration(cmp.Or(os.Getenv("ROLE_SESSION"), "10s")))(t))
	for _, c := range roleClients {
		s.startPod(t, c)
	}
	s.waitRoundTrips(t)

	s.issuer.Down.Store(true) // restarted nodes then have only the stored keys
	for i, node := range s.nodes {
		if state, err := node.Stop(syscall.SIGTERM); err != nil || !state.Success() {
			t.Fatalf("node %d exited with %v: %v", i+1, state, err)
		}
		s.waitRoundTrips(t)
		startProcess(t, node, "http://"+s.layout.Clients[i])
		s.waitRoundTrips(t)
	}
	s.waitRenewals(t, "after a rolling restart, while the issuer is down")

	s.issuer.Down.Store(false)
	s.issuer.Rotate()
	for _, p := range s.pods {
		s.projectToken(t, p)
	}
	s.waitRenewals(t, "with the issuer's new key")
}

func installRoleClients(t *testing.T) {
	if _, err := exec.LookPath("haproxy"); err != nil {
		skip(t, err)
	}
	ok(build())(t)
	for _, c := range roleClients {
		dir := ready(t, c.packages, c.name)
		if filepath.Ext(c.source) == ".go" {
			ok(harness.Output("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Join(dir, c.command[0]), c.source))(t)
		} else {
			must(t, install.Copy(dir, c.source))
		}
	}
}

// roleSite is three nodes behind HAProxy, an issuer, and the pods that assume the role shop.
type roleSite struct {
	session time.Duration
	layout  *harness.Cluster
	nodes   []*harness.Process
	issuer  *oidctest.Issuer
	pods    []*pod
}

// pod is a running client.
type pod struct {
	*harness.Process
	name, tokenFile string
	// subject differs for each pod and signing key, so that the audit log shows which token was exchanged.
	subject string
}

const proxyURL = "http://127.0.0.1:9324"

func startRoleSite(t *testing.T, session time.Duration) *roleSite {
	s := &roleSite{session: session, layout: ok(harness.NewCluster(t.TempDir(), 3))(t), issuer: oidctest.New()}
	server := httptest.NewServer(s.issuer)
	t.Cleanup(server.Close)
	s.issuer.URL = server.URL

	binary := filepath.Join(install.Cache, "sqsd") // built outside the namespace
	settings := string(ok(os.ReadFile("../../../docs/deploy/haproxy.cfg"))(t))
	for i, address := range s.layout.Clients {
		s.nodes = append(s.nodes, newProcess(t, binary, s.layout.BootstrapArgs(i+1, 3, "--access", "enforce")))
		must(t, s.nodes[i].Start())
		settings = strings.Replace(settings, fmt.Sprintf("192.0.2.%d:9324", i+1), address, 1)
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	must(t, os.WriteFile(file, []byte(settings), 0o600))
	startUntilCleanup(t, harness.NewProcess("haproxy", []string{"-db", "-f", file}, file+".log"))
	for _, address := range s.layout.Clients {
		must(t, harness.WaitReady(t.Context(), http.DefaultClient, "http://"+address))
	}
	must(t, harness.WaitReady(t.Context(), http.DefaultClient, proxyURL))

	commands := []string{
		"issuer set cluster --url " + s.issuer.URL,
		"role set shop --issuer cluster --service-account shop/* --policy producer --policy consumer --session " + session.String(),
	}
	for _, c := range roleClients {
		commands = append(commands, "queue create "+c.name)
	}
	for _, words := range commands {
		s.wait(t, harness.WaitLimit, func() error { // a new cluster may still be upgrading its format
			_, err := harness.Output(binary, append(strings.Fields(words), "--data-dir", s.layout.Dirs[0])...)
			return err
		})
	}
	return s
}

func startUntilCleanup(t *testing.T, p *harness.Process) {
	must(t, p.Start())
	t.Cleanup(func() {
		if err := cmp.Or(p.Err(), p.Kill()); err != nil {
			t.Errorf("%v:\n%s", err, ok(os.ReadFile(p.LogPath()))(t))
		}
	})
}

func (s *roleSite) startPod(t *testing.T, c roleClient) {
	volume := t.TempDir()
	p := &pod{name: c.name, tokenFile: filepath.Join(volume, "token")}
	s.projectToken(t, p)
	cmd := install.Command(t.Context(), ready(t, c.packages, c.name), c.command)
	p.Process = harness.NewProcess(cmd.Path, append(cmd.Args[1:], c.name), filepath.Join(t.TempDir(), "log"))
	env := append(documentedEnvironment(t, volume), "PATH="+os.Getenv("PATH"), "HOME="+t.TempDir(), "AWS_EC2_METADATA_DISABLED=true")
	p.Configure = func(process *exec.Cmd) { process.Dir, process.Env = cmd.Dir, env }
	startUntilCleanup(t, p.Process)
	s.pods = append(s.pods, p)
}

// documentedEnvironment returns the variables of the manual's pod, with this test's address and token volume.
func documentedEnvironment(t *testing.T, volume string) (env []string) {
	manifest := fenced(section(t, string(ok(os.ReadFile("../../../docs/operate/roles.md"))(t)), "Configure the application"))[0]
	manifest = strings.NewReplacer("http://sqsd.sqsd:9324", proxyURL, "/var/run/secrets/sqsd", volume).Replace(manifest)
	for _, match := range regexp.MustCompile(`\{name: (\w+), value: "?([^"}]+)"?\}`).FindAllStringSubmatch(manifest, -1) {
		env = append(env, match[1]+"="+match[2])
	}
	return env
}

// projectToken replaces a pod's token as a kubelet does: the file is a link into a directory, which is swapped atomically.
func (s *roleSite) projectToken(t *testing.T, p *pod) {
	key := s.issuer.Key()
	p.subject = "system:serviceaccount:shop:" + p.name + "-" + key.KeyID
	claims := s.issuer.Claims(p.subject)
	claims.Expiry = jwt.NewNumericDate(time.Now().Add(s.session + 10*time.Minute))
	volume := filepath.Dir(p.tokenFile)
	version := ok(os.MkdirTemp(volume, ".."))(t)
	must(t, os.WriteFile(filepath.Join(version, "token"), []byte(oidctest.Sign(key, claims)), 0o600))
	must(t, os.Symlink(version, filepath.Join(volume, "..data_tmp")))
	must(t, os.Rename(filepath.Join(volume, "..data_tmp"), filepath.Join(volume, "..data")))
	if err := os.Symlink("..data/token", p.tokenFile); !os.IsExist(err) {
		must(t, err)
	}
}

// waitRenewals waits until each pod has exchanged its current token once more, and has used the new session.
func (s *roleSite) waitRenewals(t *testing.T, when string) {
	t.Helper()
	s.waitIncrease(t, s.session+harness.WaitLimit, "exchange", func(p *pod) int { return countInLogs(t, "subject="+p.subject, s.nodes...) })
	s.waitRoundTrips(t)
	s.waitRoundTrips(t) // the first may have begun with the old session
	for _, p := range s.pods {
		t.Logf("%s renewed %s: %d exchanges and %d round trips so far", p.name, when,
			countInLogs(t, "subject=system:serviceaccount:shop:"+p.name+"-", s.nodes...), countInLogs(t, "round trip\n", p.Process))
	}
}

func (s *roleSite) waitRoundTrips(t *testing.T) {
	t.Helper()
	s.waitIncrease(t, harness.WaitLimit, "round trip", func(p *pod) int { return countInLogs(t, "round trip\n", p.Process) })
}

// waitIncrease waits until a count has increased for each pod.
func (s *roleSite) waitIncrease(t *testing.T, limit time.Duration, event string, count func(*pod) int) {
	t.Helper()
	before := map[*pod]int{}
	for _, p := range s.pods {
		before[p] = count(p)
	}
	s.wait(t, limit, func() error {
		for _, p := range s.pods {
			if count(p) == before[p] {
				return fmt.Errorf("%s has made no further %s", p.name, event)
			}
		}
		return nil
	})
}

// wait repeats a check until it passes. It fails the test as soon as a pod has exited, which a pod does at its first failed request.
func (s *roleSite) wait(t *testing.T, limit time.Duration, check func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for range time.Tick(250 * time.Millisecond) {
		for _, p := range s.pods {
			must(t, p.Err())
		}
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("after %v: %v", limit, err)
		}
	}
}

func countInLogs(t *testing.T, text string, processes ...*harness.Process) (n int) {
	for _, p := range processes {
		n += strings.Count(string(ok(os.ReadFile(p.LogPath()))(t)), text)
	}
	return n
}
