package e2e

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-jose/go-jose/v4/jwt"

	"sqsd/cmd/sqsd/internal/server/auth/oidc/oidctest"
)

// tokenFile is the token of a pod with the role shop.
type tokenFile string

func newTokenFile(t *testing.T, token string) tokenFile {
	f := tokenFile(filepath.Join(t.TempDir(), "token"))
	f.replace(t, token)
	return f
}

func (f tokenFile) replace(t *testing.T, token string) {
	must(t, os.WriteFile(string(f)+".new", []byte(token), 0o600))
	must(t, os.Rename(string(f)+".new", string(f)))
}

// spawn runs a command with the role and no STS endpoint. Its proxy is a closed port, which receives all but requests to loopback.
func (f tokenFile) spawn(t *testing.T, args ...string) *child {
	proxy := "http://" + freeAddresses(t, 1)[0]
	return spawn(t, os.Args[0], args, nil, "AWS_ROLE_ARN="+shopRole, "AWS_WEB_IDENTITY_TOKEN_FILE="+string(f), "AWS_ACCESS_KEY_ID=",
		"AWS_SECRET_ACCESS_KEY=", "AWS_ENDPOINT_URL_STS=", "AWS_EC2_METADATA_DISABLED=true", "HTTPS_PROXY="+proxy, "NO_PROXY=", "no_proxy=")
}

// run returns the output of a command, and checks whether it has succeeded.
func (f tokenFile) run(t *testing.T, succeeds bool, args ...string) string {
	c := f.spawn(t, args...)
	if state := c.end(t); state.Success() != succeeds {
		t.Errorf("%v ended with %v: %s", args, state, c.stderr)
	}
	return c.stdout.String() + c.stderr.String()
}

func (p *process) reverseProxy(t *testing.T) http.Handler {
	backend, err := url.Parse(p.endpoint)
	must(t, err)
	return httputil.NewSingleHostReverseProxy(backend)
}

func TestCommandsAssumeARoleAtTheirServerWithTheirCA(t *testing.T) {
	p, issuer := startWithRole(t)
	p.users(t, "role set shop --policy admin")
	secure, ca, _ := rotatingServer(t, p.reverseProxy(t))
	token, server := newTokenFile(t, issuer.Token(shopSubject)), []string{"--endpoint", secure, "--ca", ca}
	wantParts(t, token.run(t, true, slices.Concat([]string{"queue", "list"}, server)...), "jobs")
	token.run(t, true, slices.Concat([]string{"topic", "create", "events"}, server)...)
	p.wantOutput(t, "topic list", exitOK, "events")
}

func TestCommandsSayWhyTheyHaveNoRole(t *testing.T) {
	p, issuer := startWithRole(t)
	forAWS := issuer.Claims(shopSubject)
	forAWS.Audience = jwt.Audience{"sts.amazonaws.com"}
	for want, token := range map[string]tokenFile{
		"cannot assume the role " + shopRole + " at " + p.endpoint + ": AccessDenied": newTokenFile(t, issuer.Token("stranger")),
		"lacks the audience sqsd": newTokenFile(t, oidctest.Sign(issuer.Key(), forAWS)),
		"not the token itself":    tokenFile(issuer.Token(shopSubject)),
		"cannot read the token":   tokenFile(filepath.Join(t.TempDir(), "absent")),
	} {
		wantParts(t, token.run(t, false, "queue", "list", "--endpoint", p.endpoint), want)
	}
}

func TestTokenFileMayHaveAByteOrderMark(t *testing.T) {
	p, issuer := startWithRole(t)
	p.users(t, "role set shop --policy admin")
	utf16 := "\xff\xfe" + strings.Join(strings.Split(issuer.Token(shopSubject)+"\r\n", ""), "\x00") + "\x00"
	for _, content := range []string{"\ufeff" + issuer.Token(shopSubject), utf16} {
		wantParts(t, newTokenFile(t, content).run(t, true, "queue", "list", "--endpoint", p.endpoint), "jobs")
	}
}

func TestWorkerWaitsForItsFirstSession(t *testing.T) {
	p, issuer := startWithRole(t)
	p.users(t, "role set shop --policy consumer")
	var isUp atomic.Bool
	node := p.reverseProxy(t)
	endpoint := startTarget(t, func(w http.ResponseWriter, r *http.Request) {
		if isUp.Load() {
			node.ServeHTTP(w, r)
			return
		}
		http.Error(w, "<ErrorResponse><Error><Code>IDPCommunicationError</Code></Error></ErrorResponse>", http.StatusBadRequest)
	})
	worker := newTokenFile(t, issuer.Token(shopSubject)).spawn(t, "worker", "jobs", "--endpoint", endpoint, "--url", startTarget(t, nil))
	worker.waitLog(t, "IDPCommunicationError")
	isUp.Store(true)
	worker.waitLog(t, "worker started")
}

func TestWorkerDeletesAHandledMessageOnceItHasANewSession(t *testing.T) {
	p, issuer := startWithRole(t)
	p.users(t, "role set shop --policy consumer")
	admin, token := p.by(p.addUser(t, "root", "admin")), newTokenFile(t, issuer.Token(shopSubject))
	var calls atomic.Int32
	revoked := make(chan struct{})
	target := startTarget(t, func(http.ResponseWriter, *http.Request) {
		calls.Add(1)
		select {
		case <-revoked:
		case <-t.Context().Done():
		}
	})
	token.spawn(t, "worker", "jobs", "--endpoint", p.endpoint, "--url", target)
	send(t, admin, new("jobs"), "a")
	eventually(t, func() bool { return calls.Load() > 0 })

	token.replace(t, issuer.Token("stranger"))
	p.users(t, "role revoke shop")
	close(revoked)
	p.waitLog(t, "claim sub")
	token.replace(t, issuer.Token(shopSubject))
	eventually(t, func() bool { return isDrained(t, admin, "jobs") })
	if n := calls.Load(); n != 1 {
		t.Errorf("the message was handled %d times", n)
	}
}
