package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/auth/oidc/oidctest"
)

// supplyKeys returns the command that gives the issuer of addRole a key set from a file.
func supplyKeys(t *testing.T, issuer *oidctest.Issuer, set string) string {
	file := filepath.Join(t.TempDir(), "keys.json")
	must(t, os.WriteFile(file, []byte(set), 0o600))
	return "issuer set idp --url " + issuer.URL + " --keys " + file
}

func TestRevocationDropsAWithdrawnKeyOnAllNodes(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t, "--access", "enforce")
	issuer := nodes[0].addRole(t, "producer")
	issuer.Rotate()
	nodes[0].users(t, "issuer set idp --url "+issuer.URL)
	leaked := issuer.Token(shopSubject)
	for _, n := range nodes {
		_, err := n.exchange(t, leaked)
		must(t, err)
	}

	issuer.Withdraw()
	book := openRunbook(t, "operate/roles.md").on(nodes[1].dir)
	book.want(t, book.quote(t, "After a leak of a signing key", "sqsd role revoke"), exitOK, "have ended")
	for _, n := range nodes {
		_, err := n.exchange(t, leaked)
		wantParts(t, fmt.Sprint(err), "no key with the kid")
		n.assumeRole(t, issuer)
	}
}

func TestSlowCommandDoesNotRestoreAWithdrawnKey(t *testing.T) {
	p, issuer := startWithRole(t)
	for _, slow := range []string{"role revoke shop", "issuer set idp --url " + issuer.URL} {
		issuer.Rotate()
		withdrawn := issuer.Key().KeyID
		issuer.DuringNextFetch(func() {
			issuer.Withdraw()
			if printed, code := p.tryUsers(t, "role revoke shop"); code != exitOK {
				t.Error(printed)
			}
		})

		p.users(t, slow)
		listed := p.users(t, "issuer list --output json")
		if strings.Contains(listed, withdrawn) || !strings.Contains(listed, issuer.Key().KeyID) {
			t.Errorf("after %s, %s is withdrawn from %s", slow, withdrawn, listed)
		}
	}
}

func TestRevocationEndsSessionsButFailsWhileTheIssuerIsDown(t *testing.T) {
	p, issuer := startWithRole(t, "--admin-listen", "127.0.0.1:0")
	session := p.assumeRole(t, issuer)
	issuer.Down.Store(true)
	const warning = "its stored keys still start sessions"

	p.wantOutput(t, "role revoke shop", exitFailed, "status 503", warning)
	wantParts(t, p.trySend(t, session), "ExpiredToken")

	console, root := p.consoleClient(t), p.addUser(t, "root", "admin")
	console.sees("login", url.Values{"key": {root.AccessKeyId}, "secret": {root.SecretAccessKey}}, http.StatusOK, "Log out")
	console.sees("users", url.Values{"do": {"RevokeRole"}, "role": {"shop"}, "typed": {"shop"}}, http.StatusOK, warning)
}

func TestOnlyAnotherIssuerURLEndsSessions(t *testing.T) {
	p, issuer := startWithRole(t)
	session := p.assumeRole(t, issuer)
	fromFile := supplyKeys(t, issuer, string(issuer.Keys()))

	for _, command := range []string{fromFile, "issuer set idp --url " + issuer.URL} {
		if printed := p.users(t, command); strings.Contains(printed, "Warning") {
			t.Errorf("%s printed %s", command, printed)
		}
		wantParts(t, p.trySend(t, session), succeeded)
	}
	p.users(t, strings.Replace(fromFile, issuer.URL, "https://other.example", 1))
	wantParts(t, p.trySend(t, session), "ExpiredToken")
}

func TestIssuerSetNamesASkippedKey(t *testing.T) {
	p, issuer := startWithRole(t)
	set := strings.Replace(string(issuer.Keys()), "[", `[{"kid": "weak", "kty": "RSA", "n": "wwww", "e": "AQAB"},`, 1)
	p.wantOutput(t, supplyKeys(t, issuer, set), exitOK, `Warning: key 1 (kid "weak") is skipped: it has 24 bits`)
}
