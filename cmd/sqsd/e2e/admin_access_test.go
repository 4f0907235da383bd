package e2e

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestAdminEndpointNamesQueuesOnlyToTheNodesUser(t *testing.T) {
	p, _ := startTeam(t)
	for _, words := range []string{"queue create acme-jobs", "topic create acme-news", "quota set acme- --max-queues 2"} {
		p.users(t, words)
	}

	for _, path := range []string{"/queues", "/queues/summary", "/topics", "/quotas", "/corruption"} {
		if status, said := p.admin(t).get(t, path); status != http.StatusForbidden {
			t.Errorf("anybody gets %s: %d %s", path, status, said)
		}
		if status, said := p.atSocket().get(t, path); status != http.StatusOK {
			t.Errorf("the node's user does not get %s: %d %s", path, status, said)
		}
	}
	for _, path := range []string{"/status", "/findings"} {
		if status, said := p.admin(t).get(t, path); status != http.StatusOK || strings.Contains(said, "acme") {
			t.Errorf("%s: %d %s", path, status, said)
		}
	}
}

func TestRemoteDoctorFindsTheProblemsOfQueuesWithoutTheirNames(t *testing.T) {
	p, _ := startTeam(t)
	p.users(t, "queue create acme-jobs")
	p.users(t, "quota set acme- --max-queues 1")
	const problem = "a quota is reached"
	p.wantOutput(t, "doctor", exitFailed, problem, "acme-")

	said, code := runCLI(t, "doctor", "--admin", p.admin(t).endpoint)
	if code != exitFailed || !strings.Contains(said, problem) || strings.Contains(said, "acme") {
		t.Errorf("exit code %d: %s", code, said)
	}
}

func TestOpenAdminEndpointDeniesAReboundWebPage(t *testing.T) {
	p := start(t, "--data-dir", shortDir(t), "--shards", "1", "--open-access", "--admin-listen", "127.0.0.1:0",
		"--web-origins", "http://queues.example.org")
	p.waitReady(t)
	for host, want := range map[string]int{
		"other.example.org": http.StatusForbidden, "queues.example.org": http.StatusOK, "devbox:9320": http.StatusOK,
	} {
		for _, path := range []string{"/archive", "/users", "/queues", "/console/"} {
			r, err := http.NewRequest(http.MethodGet, p.admin(t).endpoint+path, nil)
			must(t, err)
			r.Host = host
			r.Header.Set("User-Agent", "Mozilla/5.0")
			resp, err := p.http.Do(r)
			must(t, err)
			if said := body(t, resp); resp.StatusCode != want || (want != http.StatusOK && !strings.Contains(said, "--web-origins")) {
				t.Errorf("%s%s: %d %s", host, path, resp.StatusCode, said)
			}
		}
	}
}

func TestLogoutEndsTheBrowsersSessionsOnAllNodes(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t, "--shards", "1", "--credentials", teamFile(t), "--admin-listen", "127.0.0.1:0")
	colleague := nodes[1].logIn(t, "admin")

	browser := nodes[0].logIn(t, "admin")
	browser.console = colleague.console // the cookies of a host go to all its ports, as to the nodes behind a load balancer
	browser.sees("login", url.Values{"key": {"admin"}, "secret": {"admin"}}, http.StatusOK, "Log out")
	address, err := url.Parse(browser.console)
	must(t, err)
	copied := browser.Jar.Cookies(address)

	browser.console = nodes[0].consoleClient(t).console
	browser.sees("logout", url.Values{}, http.StatusOK, "Log in")
	for _, n := range nodes[:2] {
		thief := n.consoleClient(t)
		thief.Jar.SetCookies(address, copied)
		thief.sees("", nil, http.StatusOK, "Log in")
	}
	colleague.sees("", nil, http.StatusOK, "Log out")
}

func TestNewUserInheritsNoAccess(t *testing.T) {
	p, queue := startTeam(t)
	grant := `{"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::000000000000:user/ann"}, "Action": "sqs:ReceiveMessage"}`
	must(t, setPolicy(t, p.member("admin"), queue, grant))
	console := p.logIn(t, "admin")

	const named, exists = "user ann is named by the policies of queue q", "user ann already exists"
	p.wantOutput(t, "user add ann", exitFailed, named, "--accept-policies")
	p.wantOutput(t, "user add ann --if-not-exists", exitFailed, named)
	console.sees("users", formOf(t, "do=AddUser&user=ann"), http.StatusBadRequest, named)
	console.sees("users", formOf(t, "do=AddUser&user=ann&accept-policies=on"), http.StatusOK, "The changes were saved.")

	p.wantOutput(t, "user add ann --accept-policies", exitFailed, exists, "--if-not-exists")
	console.sees("users", formOf(t, "do=AddUser&user=ann"), http.StatusBadRequest, exists)
	p.wantOutput(t, "user add ann --if-not-exists", exitOK)
}
