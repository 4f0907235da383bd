package queuecmd

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/go-jose/go-jose/v4/jwt"

	"sqsd/cmd/sqsd/internal/server/auth/oidc/oidctest"
)

const testRole = "arn:aws:iam::000000000000:role/shop"

func tokenFile(t *testing.T, audience string) string {
	return fileWith(t, oidctest.Sign(oidctest.New().Key(), jwt.Claims{Audience: jwt.Audience{audience}}))
}

func roleVariables(t *testing.T, audience string) string {
	return "AWS_ROLE_ARN=" + testRole + "\nAWS_WEB_IDENTITY_TOKEN_FILE=" + tokenFile(t, audience) + "\n"
}

// fakeSTS returns the URL of a server that accepts any token.
func fakeSTS(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "<Response><AssumeRoleWithWebIdentityResult><Credentials/></AssumeRoleWithWebIdentityResult></Response>")
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// A worker's session makes no request when it opens, so this test contacts none of its addresses.
func TestWhereATokenIsExchanged(t *testing.T) {
	const (
		server, other  = "http://sqsd.invalid:9324", "http://other.invalid"
		balancer       = "http://sqs-1a2b.elb.us-east-1.amazonaws.com:9324"
		awsSQS, awsSTS = "https://sqs.us-east-1.amazonaws.com", "https://sts.us-east-1.amazonaws.com"
		privateSQS     = "https://vpce-1a-2b.sqs.us-east-1.vpce.amazonaws.com/"
		refused        = "the token for " + testRole + " has the audience sqsd, so it is not sent to AWS"
	)
	ours, theirs, custom := roleVariables(t, "sqsd"), roleVariables(t, "sts.amazonaws.com"), roleVariables(t, "custom")
	profile := fileWith(t, "[default]\nrole_arn = "+testRole+"\nweb_identity_token_file = "+tokenFile(t, "sqsd")+"\n")
	for name, c := range map[string]struct{ env, endpoint, want string }{
		"--endpoint":                   {ours, server, server},
		"the default server":           {ours, "", "http://127.0.0.1:9324"},
		"an SQS endpoint":              {ours + "AWS_ENDPOINT_URL_SQS=" + server, "", server},
		"an overridden endpoint":       {ours + "AWS_ENDPOINT_URL=" + other, server, server},
		"an STS endpoint":              {ours + "AWS_ENDPOINT_URL_STS=" + other, server, other},
		"a profile":                    {"AWS_CONFIG_FILE=" + profile, server, server},
		"sqsd behind AWS's balancer":   {ours, balancer, balancer},
		"our token for AWS":            {ours, awsSQS, refused},
		"our token for AWS in a VPC":   {ours, privateSQS, refused},
		"our token for AWS's STS":      {ours + "AWS_ENDPOINT_URL_STS=" + awsSTS, server, refused},
		"AWS's token for AWS":          {theirs, awsSQS, "AWS"},
		"AWS's token for sqsd":         {theirs, server, "nowhere"},
		"AWS's token, on request":      {theirs + "AWS_ENDPOINT_URL_STS=" + server, server, server},
		"another audience for AWS":     {custom, awsSQS, "AWS"},
		"another audience for sqsd":    {custom, server, "nowhere"},
		"another audience, on request": {custom + "AWS_ENDPOINT_URL_STS=" + server, server, server},
		"AWS behind a proxy":           {theirs + "AWS_ENDPOINT_URL_STS=" + awsSTS, other, awsSTS},
		"a missing file":               {"AWS_ROLE_ARN=" + testRole + "\nAWS_WEB_IDENTITY_TOKEN_FILE=absent", server, "nowhere"},
		"a static key beside the role": {ours + "AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b", awsSQS, "nowhere"},
	} {
		t.Run(name, func(t *testing.T) {
			setOnly(t, c.env)
			s := newSession("")
			s.forWorker = true
			s.Endpoint = c.endpoint
			got := "nowhere"
			if err := s.open(t.Context()); err != nil {
				got = err.Error()
			} else if s.role.client != nil {
				got = cmp.Or(aws.ToString(s.role.client.Options().BaseEndpoint), "AWS")
			}
			if !strings.HasPrefix(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestOnlyATokenForAWSLetsACommandActAsTheAdministrator(t *testing.T) {
	for file, isChosen := range map[string]bool{
		tokenFile(t, awsAudience): false, tokenFile(t, "sqsd"): true, tokenFile(t, "custom"): true, fileWith(t, ""): true, "absent": true,
	} {
		setOnly(t, "")
		s := &session{role: webIdentity{file: file}}
		s.role.inspect(aws.Config{})
		if got := s.hasCredentials(aws.Config{}); got != isChosen {
			t.Errorf("a token for %q counts as credentials: %t", s.role.audience, got)
		}
	}
}
