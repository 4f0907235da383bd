package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// withoutAWSSettings hides the developer's own endpoints and credentials from the CLI.
func withoutAWSSettings(t *testing.T) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") || strings.HasPrefix(name, "SQSD_") {
			t.Setenv(name, "")
			must(t, os.Unsetenv(name))
		}
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", "absent")
	t.Setenv("AWS_CONFIG_FILE", "absent")
}

// startLockedDown starts a server with TLS, enforced policies and no users, which only the environment of a container names.
func startLockedDown(t *testing.T) *process {
	authority := newCA(t)
	node := filepath.Join(authority, "node")
	p := start(t, "--data-dir", shortDir(t), "--shards", "1", "--access", "enforce", "--region", "eu-west-1",
		"--tls-cert", filepath.Join(node, "tls.crt"), "--tls-key", filepath.Join(node, "tls.key"))
	p.trust(t, authority)
	p.waitReady(t)
	withoutAWSSettings(t)
	t.Setenv("SQSD_DATA_DIR", p.dir)
	return p
}

func TestLocalCLINeedsNoCredentialsCAOrEndpoint(t *testing.T) {
	p := startLockedDown(t)
	saved := filepath.Join(t.TempDir(), "saved")
	for _, step := range [][2]string{
		{"queue create jobs --dead-letter-queue failed", p.endpoint + "/000000000000/jobs"},
		{"queue show jobs", "arn:aws:sqs:eu-west-1:000000000000:failed"},
		{"topic create events", "arn:aws:sns:eu-west-1:000000000000:events"},
		{"topic subscribe events jobs", "events"},
		{"topic show events", "jobs"},
		{"queue send failed hello", ""},
		{"queue list", "failed 1 0 0"},
		{"queue peek failed", "hello"},
		{"queue redrive failed --to jobs", ""},
		{"queue export", "events"},
		{"status", "queues 2"},
		{"members", "single-node"},
		{"backup " + saved, "2 queues"},
		{"queue purge jobs --yes", ""},
		{"import " + saved, "restored 2 queues"},
	} {
		wantParts(t, runCurrent(t, strings.Fields(step[0])...), step[1])
	}
}

func TestLocalCLIRejectsAnARNOfAnotherRegion(t *testing.T) {
	startLockedDown(t)
	runCurrent(t, "queue", "create", "jobs")
	runCurrent(t, "topic", "create", "news")
	for _, line := range []string{"queue purge arn:aws:sqs:%s:000000000000:jobs", "topic delete arn:aws:sns:%s:000000000000:news"} {
		code, said := try(t, strings.Fields(fmt.Sprintf(line+" --yes", "us-east-1"))...)
		if code != exitFailed || !strings.Contains(said, "eu-west-1") {
			t.Fatalf("%s: exit code %d: %s", line, code, said)
		}
		runCurrent(t, strings.Fields(fmt.Sprintf(line+" --yes", "eu-west-1"))...)
	}
}

func TestAuditLogNamesTheUserOfTheAdminSocket(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the user")
	}
	p := startLockedDown(t)
	runCurrent(t, "queue", "create", "jobs")
	p.waitLog(t, fmt.Sprintf("msg=audit outcome=OK caller=operator remote=uid:%d request=", os.Geteuid()))
}

func TestOperatorCannotSetAPolicyThatSqsdCannotEvaluate(t *testing.T) {
	startLockedDown(t)
	const policy = `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:*","Condition":{"StringEquals":{"a":"b"}}}]}`
	runCurrent(t, "queue", "create", "jobs")
	code, said := try(t, "queue", "set", "jobs", "Policy="+policy)
	if code != exitFailed || !strings.Contains(said, "key a is not supported") {
		t.Errorf("exit code %d: %s", code, said)
	}
}

func TestOnlyTheAdminSocketServesTheAPIWithoutASignature(t *testing.T) {
	p, _ := startTeam(t)
	for name, c := range map[string]struct {
		at     *process
		header http.Header
		served bool
	}{
		"socket":          {p.atSocket(), http.Header{}, true},
		"proxy to socket": {p.atSocket(), http.Header{"X-Forwarded-For": {"192.0.2.1"}}, false},
		"web page":        {p.atSocket(), http.Header{"Sec-Fetch-Site": {"cross-site"}}, false},
		"admin endpoint":  {p.admin(t), http.Header{}, false},
		"SQS endpoint":    {p, http.Header{}, false},
	} {
		r, err := http.NewRequest(http.MethodPost, c.at.endpoint+"/api/", strings.NewReader("Action=ListQueues"))
		must(t, err)
		r.Header = c.header
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := c.at.http.Do(r)
		must(t, err)
		if said := body(t, resp); strings.Contains(said, "<QueueUrl>") != c.served {
			t.Errorf("%s: %d %s", name, resp.StatusCode, said)
		}
	}
}
