package queuecmd

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/go-jose/go-jose/v4/jwt"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/server/auth/users"
)

const maxTokenFile = 64 << 10

// awsAudience is that of the token which EKS injects.
const awsAudience = "sts.amazonaws.com"

// webIdentity is the role that the SDK has found in the environment or the profile, if any. It replaces the SDK's STS client, which
// would send every token to AWS unless an STS endpoint is set.
type webIdentity struct {
	arn        string
	file       string
	audience   jwt.Audience
	unreadable error // why the file could not be read at the start
	// configured is the endpoint that is set for STS alone. One for all services is the command's server, unless --endpoint overrides it.
	configured string

	endpoint string // the configured one, or the command's server
	client   *sts.Client
}

// attach is an option of the SDK's provider. The SDK applies it only if no other credentials take precedence.
func (w *webIdentity) attach(o *stscreds.WebIdentityRoleOptions) {
	file, _ := o.TokenRetriever.(stscreds.IdentityTokenFile) // the SDK configures no other kind
	w.arn = o.RoleARN
	w.file = string(file)
	o.TokenRetriever = w
	o.Client = w
}

func (w *webIdentity) isSet() bool { return w.file != "" }

// GetIdentityToken implements [stscreds.IdentityTokenRetriever].
func (w *webIdentity) GetIdentityToken() ([]byte, error) {
	if audienceOf(w.file) != nil { // the error of ReadFile would repeat the token
		return nil, errors.New("AWS_WEB_IDENTITY_TOKEN_FILE must be the path of a file, not the token itself")
	}
	token, err := text.ReadFile(w.file, maxTokenFile)
	return []byte(token), err
}

// inspect finds out for whom the token is meant.
func (w *webIdentity) inspect(settings aws.Config) {
	if !w.isSet() {
		return
	}

	token, err := w.GetIdentityToken()
	w.audience = audienceOf(string(token))
	w.unreadable = err

	own := aws.ToString(sts.NewFromConfig(settings).Options().BaseEndpoint)
	if own != aws.ToString(settings.BaseEndpoint) || os.Getenv("AWS_ENDPOINT_URL_STS") != "" {
		w.configured = own
	}
}

// audienceOf returns the unverified claim aud, or nothing if the text is not a JSON Web Token.
func audienceOf(token string) jwt.Audience {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(encoded, "="))
	var claims struct{ Aud jwt.Audience }
	_ = json.Unmarshal(payload, &claims)
	return claims.Aud
}

// isForeign reports whether nothing says that the role is an identity for sqsd. EKS injects such a role into every container of a pod,
// and its token would give sqsd access to the AWS account.
func (w *webIdentity) isForeign(audience jwt.Audience) bool {
	return w.isSet() && w.configured == "" && !audience.Contains(users.DefaultAudience)
}

// advice says how to get credentials.
func (w *webIdentity) advice() string {
	switch {
	case !w.isSet():
		return "set AWS_PROFILE, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
	case w.unreadable != nil:
		return fmt.Sprintf("cannot read the token for %s: %v", w.arn, w.unreadable)
	}
	return "the token for " + w.arn + " lacks the audience " + users.DefaultAudience +
		"; set AWS_ENDPOINT_URL_STS to exchange it anyway, or clear AWS_WEB_IDENTITY_TOKEN_FILE to use a profile"
}

// awsServiceHost matches AWS's own SQS, SNS and STS. Unlike awsHost, it excludes load balancers and instances, where sqsd may run.
var awsServiceHost = regexp.MustCompile(
	`(?i)(^|\.)(sqs|sns|sts|queue)(-fips)?\.([a-z0-9-]+\.)?(vpce\.)?(amazonaws\.(com|com\.cn|eu)|api\.aws)\.?$`)

func isAWSService(endpoint string) bool {
	u, err := url.Parse(adminclient.WithScheme(endpoint))
	return err == nil && awsServiceHost.MatchString(u.Hostname())
}

// openSTS makes the client that exchanges the role's token: at the configured STS endpoint, or else at the command's server.
func (s *session) openSTS(ctx context.Context, settings aws.Config) (err error) {
	w := &s.role
	if !w.isSet() || s.keyless {
		return nil
	}

	w.endpoint = adminclient.WithScheme(cmp.Or(w.configured, s.Endpoint))
	isAWS := isAWSService(w.endpoint)
	w.client = sts.NewFromConfig(settings, func(o *sts.Options) {
		o.BaseEndpoint = &w.endpoint
		o.HTTPClient = withDialer(o.HTTPClient)
		if isAWS && w.configured == "" {
			o.BaseEndpoint = nil // the SDK knows the region's STS
		}
		if s.CA != "" && !isAWS {
			o.HTTPClient, err = s.Reach(&w.endpoint)
		} else if own, ok := o.HTTPClient.(*awshttp.BuildableClient); ok && s.forWorker {
			o.HTTPClient = own.WithTransportOptions(adminclient.UseDialer, useCurrentSystemCAs)
		}
	})

	if err := cmp.Or(err, w.checkAudience(w.audience)); err != nil {
		return err
	}
	if s.forWorker { // it exchanges the token as part of a request, which it retries
		return nil
	}

	// A command could mistake a later rejection by STS for a missing permission, and continue.
	_, err = settings.Credentials.Retrieve(ctx)
	if failed, ok := errors.AsType[*exchangeError](err); ok {
		return failed
	}
	return err
}

func (w *webIdentity) checkAudience(audience jwt.Audience) error {
	if audience.Contains(users.DefaultAudience) && isAWSService(w.endpoint) {
		return fmt.Errorf("the token for %s has the audience %s, so it is not sent to AWS: set AWS_ENDPOINT_URL_STS to sqsd's endpoint, "+
			"or use other credentials for %s", w.arn, users.DefaultAudience, adminclient.ServerAt(w.endpoint))
	}
	if w.isForeign(audience) && !isAWSService(w.endpoint) {
		return fmt.Errorf("the token for %s no longer has the audience %s", w.arn, users.DefaultAudience)
	}
	return nil
}

// AssumeRoleWithWebIdentity implements [stscreds.AssumeRoleWithWebIdentityAPIClient].
func (w *webIdentity) AssumeRoleWithWebIdentity(
	ctx context.Context, in *sts.AssumeRoleWithWebIdentityInput, options ...func(*sts.Options),
) (*sts.AssumeRoleWithWebIdentityOutput, error) {
	if err := w.checkAudience(audienceOf(aws.ToString(in.WebIdentityToken))); err != nil { // the file may have changed
		return nil, err
	}

	out, err := w.client.AssumeRoleWithWebIdentity(ctx, in, options...)
	if err != nil {
		return nil, &exchangeError{w, err}
	}
	return out, nil
}

// exchangeError is a failed call of STS.
type exchangeError struct {
	role  *webIdentity
	cause error
}

func (e *exchangeError) Unwrap() error { return e.cause }

func (e *exchangeError) Error() string {
	at := &session{Target: adminclient.Target{Endpoint: "AWS"}}
	if endpoint := e.role.client.Options().BaseEndpoint; endpoint != nil {
		at.Endpoint = adminclient.ServerAt(*endpoint)
	}
	return fmt.Sprintf("cannot assume the role %s at %s: %v", e.role.arn, at.Endpoint, at.explain(e.cause))
}
