package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"sqsd/cmd/sqsd/internal/server/auth/oidc/oidctest"
)

const (
	shopRole    = "arn:aws:iam::000000000000:role/shop"
	shopSubject = "system:serviceaccount:shop:api"
)

// addRole starts an issuer, and lets its subjects in the namespace shop assume the role shop.
func (p *process) addRole(t *testing.T, policy string) *oidctest.Issuer {
	issuer := oidctest.New()
	server := httptest.NewServer(issuer)
	t.Cleanup(server.Close)
	issuer.URL = server.URL
	p.users(t, "issuer set idp --url "+issuer.URL)
	p.users(t, "role set shop --issuer idp --service-account shop/* --policy "+policy)
	return issuer
}

func (p *process) exchange(t *testing.T, token string) (pair, error) {
	client := sts.New(sts.Options{BaseEndpoint: &p.endpoint, Region: "us-east-1", RetryMaxAttempts: 1})
	out, err := client.AssumeRoleWithWebIdentity(t.Context(), &sts.AssumeRoleWithWebIdentityInput{
		RoleArn: new(shopRole), RoleSessionName: new("pod"), WebIdentityToken: &token,
	})
	if err != nil {
		return pair{}, err
	}
	return pair{*out.Credentials.AccessKeyId, *out.Credentials.SecretAccessKey, *out.Credentials.SessionToken}, nil
}

func (p *process) assumeRole(t *testing.T, issuer *oidctest.Issuer) pair {
	t.Helper()
	session, err := p.exchange(t, issuer.Token(shopSubject))
	must(t, err)
	return session
}

func (p *process) trySend(t *testing.T, k pair) string {
	client := p.as(k.AccessKeyId, k.SecretAccessKey, k.SessionToken, withoutRetries)
	_, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: new("jobs"), MessageBody: new("m")})
	return fmt.Sprint(err)
}

const succeeded = "<nil>"

func startWithRole(t *testing.T, flags ...string) (*process, *oidctest.Issuer) {
	p := startReady(t, 1, append([]string{"--access", "enforce"}, flags...)...)
	p.users(t, "queue create jobs")
	return p, p.addRole(t, "producer")
}

func TestRejectedTokenNamesItsFaultAndIsNotLogged(t *testing.T) {
	p, issuer := startWithRole(t, "--log-level", "debug")
	with := func(change func(*jwt.Claims)) string {
		claims := issuer.Claims(shopSubject)
		change(&claims)
		return oidctest.Sign(issuer.Key(), claims)
	}
	in := func(d time.Duration) *jwt.NumericDate { return jwt.NewNumericDate(time.Now().Add(d)) }
	valid, stranger := issuer.Token(shopSubject), oidctest.New().Key()
	impostor := stranger
	impostor.KeyID = issuer.Key().KeyID
	symmetric := jose.JSONWebKey{Key: issuer.Keys(), KeyID: impostor.KeyID, Algorithm: "HS256"}
	unsigned := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." + strings.Split(valid, ".")[1] + "."
	tokens := []string{valid}
	for _, c := range []struct{ token, code, fault string }{
		{with(func(c *jwt.Claims) { c.Issuer = "https://other.invalid" }), "InvalidIdentityToken", "claim iss"},
		{with(func(c *jwt.Claims) { c.Audience = jwt.Audience{"sts.amazonaws.com"} }), "InvalidIdentityToken", "claim aud"},
		{with(func(c *jwt.Claims) { c.Subject = "system:serviceaccount:mail:api" }), "AccessDenied", "claim sub"},
		{with(func(c *jwt.Claims) { c.Subject = "" }), "InvalidIdentityToken", "claim sub"},
		{with(func(c *jwt.Claims) { c.Expiry = nil }), "InvalidIdentityToken", "claim exp is missing"},
		{with(func(c *jwt.Claims) { c.Expiry = in(-time.Second) }), "ExpiredTokenException", "claim exp"},
		{with(func(c *jwt.Claims) { c.NotBefore = in(time.Hour) }), "InvalidIdentityToken", "claim nbf"},
		{oidctest.Sign(symmetric, issuer.Claims(shopSubject)), "InvalidIdentityToken", `alg is "HS256"`},
		{unsigned, "InvalidIdentityToken", `alg is "none"`},
		{oidctest.Sign(impostor, issuer.Claims(shopSubject)), "InvalidIdentityToken", "signature does not match"},
		{oidctest.Sign(stranger, issuer.Claims(shopSubject)), "InvalidIdentityToken", "no key with the kid"},
		{"not-a-token-at-all", "InvalidIdentityToken", "not a signed JSON Web Token"},
	} {
		_, err := p.exchange(t, c.token)
		wantParts(t, fmt.Sprint(err), c.code, c.fault)
		tokens = append(tokens, c.token)
	}
	session, err := p.exchange(t, valid+"\n")
	must(t, err)
	p.waitLog(t, "role=shop subject="+shopSubject)
	p.waitLog(t, "outcome=ExpiredTokenException")
	for _, secret := range append(tokens, session.SecretAccessKey, session.SessionToken) {
		if p.hasLogged(secret) {
			t.Errorf("the log has %s", secret)
		}
	}
}

func TestMetricsShowAnUnreachableIssuerAndTheExchangesThatItFails(t *testing.T) {
	p, issuer := startWithRole(t)
	const failed = `sqsd_requests_total{action="AssumeRoleWithWebIdentity",code="IDPCommunicationError"} `
	_, before := p.admin(t).get(t, "/metrics")
	wantParts(t, before, "sqsd_issuers_unreachable 0", failed+"0")
	issuer.Rotate()
	issuer.Down.Store(true)
	_, err := p.exchange(t, issuer.Token(shopSubject))
	wantParts(t, fmt.Sprint(err), "IDPCommunicationError")
	p.admin(t).waitHealth(t, "/metrics", func(_ int, metrics string) bool {
		return strings.Contains(metrics, "sqsd_issuers_unreachable 1") && strings.Contains(metrics, failed+"1")
	})
}

func TestAlteredSessionIsRejected(t *testing.T) {
	p, issuer := startWithRole(t)
	session, other := p.assumeRole(t, issuer), p.assumeRole(t, issuer)
	wantParts(t, p.trySend(t, session), succeeded)
	key, secret, token := session.AccessKeyId, session.SecretAccessKey, session.SessionToken
	file := filepath.Join(t.TempDir(), "users.json")
	p.users(t, "user export "+file)
	exported, err := os.ReadFile(file)
	must(t, err)
	_, roleSecret, _ := strings.Cut(string(exported), `"secret": "`)
	roleSecret, _, _ = strings.Cut(roleSecret, `"`)
	for want, altered := range map[string][]pair{
		"SignatureDoesNotMatch": {
			{key, secret, strings.Replace(token, "s1.1", "s1.2", 1)}, {key, secret, token + "AAAA"}, {other.AccessKeyId, secret, token},
			{key, other.SecretAccessKey, token},
		},
		"InvalidClientTokenId": {{key, secret, ""}, {key, secret, "s2" + token[2:]}, {key[:20], roleSecret, ""}, {key[:20], secret, token}},
	} {
		for _, k := range altered {
			wantParts(t, p.trySend(t, k), want)
		}
	}
}

func TestRoleWorksWhereUsersDo(t *testing.T) {
	p, issuer := startWithRole(t, "--admin-listen", "127.0.0.1:0")
	session := p.assumeRole(t, issuer)
	identity, err := p.callerIdentity(t, "us-east-1", session)
	must(t, err)
	wantParts(t, identity, "arn:aws:sts::000000000000:assumed-role/shop/pod")
	wantParts(t, p.trySend(t, session), succeeded)
	p.wantOutput(t, "queue clients jobs", exitOK, "role/shop")
	p.wantOutput(t, "access test --role shop --action PurgeQueue --queue jobs", exitOK, "denied")

	root := p.addUser(t, "root", "admin")
	must(t, setPolicy(t, p.by(root), new("jobs"), `{"Effect": "Deny", "Principal": {"AWS": "`+shopRole+`"}, "Action": "sqs:SendMessage"}`))
	wantParts(t, p.trySend(t, session), shopRole+" is not authorized")
	p.waitLog(t, "user=role/shop subject="+shopSubject)

	console := p.consoleClient(t)
	console.sees("login", url.Values{"key": {root.AccessKeyId}, "secret": {root.SecretAccessKey}}, http.StatusOK, "Log out")
	console.shows("users", "system:serviceaccount:shop:*")
	console.sees("users", url.Values{"do": {"RevokeRole"}, "role": {"shop"}, "typed": {"shop"}}, http.StatusOK, "were saved")
	wantParts(t, p.trySend(t, session), "ExpiredToken")
}

func TestNewRoleDoesNotGainStoredGrantsUnannounced(t *testing.T) {
	p, _ := startWithRole(t)
	grant := `{"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::000000000000:role/mail"}, "Action": "sqs:ReceiveMessage"}`
	must(t, setPolicy(t, p.by(p.addUser(t, "root", "admin")), new("jobs"), grant))
	const create = "role set mail --issuer idp --service-account mail/api"
	p.wantOutput(t, create, exitFailed, "named by the policies of queue jobs", "--accept-policies")
	p.wantOutput(t, create+" --accept-policies", exitOK, "Warning: role mail is named by")
	p.wantOutput(t, "access test --role mail --action ReceiveMessage --queue jobs", exitOK, "allowed")
}

func TestDryRunOfAnImportWarnsOfStoredGrants(t *testing.T) {
	first, _ := startWithRole(t)
	file := filepath.Join(t.TempDir(), "users.json")
	first.users(t, "user export "+file)
	second := startReady(t, 1)
	grant := `{"Effect": "Allow", "Principal": {"AWS": "` + shopRole + `"}, "Action": "sqs:ReceiveMessage"}`
	must(t, setPolicy(t, second.client(), createQueue(t, second.client(), "jobs"), grant))
	for _, command := range []string{"user import --dry-run ", "user import "} {
		second.wantOutput(t, command+file, exitOK, "role shop: new", "Warning: role shop is named by the policies of queue jobs")
	}
}

func TestDryRunOfAnImportNamesTheRolesOfAnotherIssuer(t *testing.T) {
	first, _ := startWithRole(t)
	file := filepath.Join(t.TempDir(), "users.json")
	first.users(t, "user export "+file)
	second, _ := startWithRole(t)
	second.users(t, "role remove shop")
	second.wantOutput(t, "user import --dry-run "+file, exitFailed, "role shop: not imported, because issuer idp is another one here")
}

func TestSessionsAndRolesMoveWithTheUsers(t *testing.T) {
	first, issuer := startWithRole(t)
	session, file := first.assumeRole(t, issuer), filepath.Join(t.TempDir(), "users.json")
	first.users(t, "user export "+file)
	issuer.Down.Store(true)
	second := startReady(t, 1, "--access", "enforce")
	second.users(t, "queue create jobs")
	second.wantOutput(t, "user import "+file, exitOK, "issuer idp: new", "role shop: new")
	for _, k := range []pair{session, second.assumeRole(t, issuer)} {
		wantParts(t, second.trySend(t, k), succeeded)
	}
}

func TestImportNamesTheDifferencesOfAnExistingRole(t *testing.T) {
	p, _ := startWithRole(t)
	file := filepath.Join(t.TempDir(), "users.json")
	p.users(t, "user export "+file)
	p.wantOutput(t, "user import "+file, exitOK, "role shop: exists and is left unchanged\n")
	p.users(t, "role set shop --subject other --policy readonly")
	p.wantOutput(t, "user import "+file, exitFailed, "or subjects", "different policies", "different session key")
}

func TestSessionsAndRolesSurviveARecovery(t *testing.T) {
	skipIfShort(t)
	nodes := newMembership(t, 3).start(t, 2, "--shards", "2", "--access", "enforce", "--admin-listen", "127.0.0.1:0")
	survivor := nodes[0]
	survivor.users(t, "queue create jobs")
	issuer := survivor.addRole(t, "producer")
	session := survivor.assumeRole(t, issuer)
	nodes[1].end(t, os.Kill)
	nodes[2].end(t, os.Kill)
	survivor.recoveryPlan(t)
	survivor.wantOutput(t, "recover --lost 2,3 --yes", exitOK, "The recovery is complete")
	for _, k := range []pair{session, survivor.assumeRole(t, issuer)} {
		wantParts(t, survivor.trySend(t, k), succeeded)
	}
}

func TestSubjectOfAnyOwnerGetsAWarning(t *testing.T) {
	p, _ := startWithRole(t)
	for _, flag := range []string{"--subject repo:*", "--service-account */api"} {
		p.wantOutput(t, "role set shop "+flag, exitOK, "names no owner or namespace")
	}
}

func TestRoleWorksWithoutPolicies(t *testing.T) {
	p := startReady(t, 1, "--credentials", teamFile(t), "--access", "off")
	p.users(t, "queue create jobs")
	wantParts(t, p.trySend(t, p.assumeRole(t, p.addRole(t, "readonly"))), succeeded)
	if resp := p.postForm(t, "/", "Action=ListQueues&QueueNamePrefix=AssumeRoleWithWebIdentity", ""); resp.StatusCode != http.StatusForbidden {
		t.Errorf("an unsigned request got %s: %s", resp.Status, body(t, resp))
	}
}

func TestTestModeAcceptsAnyToken(t *testing.T) {
	p := start(t, "--test")
	session, err := p.exchange(t, "any")
	must(t, err)
	createQueue(t, p.by(session), "jobs")
}

func TestNarrowedTrustEndsSessionsOnAllNodes(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t, "--access", "enforce")
	nodes[0].users(t, "queue create jobs")
	issuer := nodes[0].addRole(t, "producer")
	session := nodes[1].assumeRole(t, issuer)
	nodes[0].users(t, "role set shop --policy producer --policy consumer --service-account shop/* --service-account mail/api")
	wantParts(t, nodes[2].trySend(t, session), succeeded)
	receive(t, nodes[2].by(session), new("jobs"), 1)

	polled := make(chan error, 1)
	go func() {
		_, err := nodes[1].by(session).ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("jobs"), WaitTimeSeconds: 20})
		polled <- err
	}()
	eventually(t, func() bool { return strings.Contains(nodes[1].users(t, "queue clients jobs"), "1 waiting poll") })
	nodes[0].wantOutput(t, "role set shop --service-account mail/api", exitOK, "the sessions of role shop have ended")
	for _, n := range nodes {
		wantParts(t, n.trySend(t, session), "ExpiredToken")
	}
	nodes[0].users(t, "queue send jobs secret")
	wantParts(t, fmt.Sprint(<-polled), "ExpiredToken")
}

// EXCHANGES=100000 runs it at full size.
func TestExchangesAddNoReplicatedState(t *testing.T) {
	exchanges := 256
	_, _ = fmt.Sscan(os.Getenv("EXCHANGES"), &exchanges)
	p, issuer := startWithRole(t, "--log-level", "warn")
	waitRegistry(t, p.dir)
	p.waitReady(t) // the registry is then complete
	console, root := p.consoleClient(t), p.addUser(t, "root", "admin")
	console.sees("login", url.Values{"key": {root.AccessKeyId}, "secret": {root.SecretAccessKey}}, http.StatusOK, "Log out")
	shards := func() string {
		_, table, _ := strings.Cut(console.shows("cluster", "Applied index</th>"), "<caption>Shards")
		return table
	}
	before, form := shards(), url.Values{
		"Action": {"AssumeRoleWithWebIdentity"}, "RoleArn": {shopRole}, "RoleSessionName": {"pod"},
		"WebIdentityToken": {issuer.Token(shopSubject)},
	}
	const clients = 64
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}}
	defer client.CloseIdleConnections()
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for range (exchanges + clients - 1) / clients {
				resp, err := client.PostForm(p.endpoint, form)
				if err != nil || !strings.Contains(body(t, resp), "<SessionToken>") {
					t.Errorf("got %v, %v", resp, err)
					return
				}
			}
		})
	}
	all.Wait()
	if after := shards(); after != before {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
}
