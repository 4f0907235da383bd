package oidc

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Limits are the claims with which an issuer restricts what a token may be exchanged for, as AWS STS defines them. They are raw, so that a
// claim of the wrong type, or null, rejects the token instead of lifting its limit.
type Limits struct {
	Roles       jsontext.Value `json:"https://aws.amazon.com/roles"`
	Duration    jsontext.Value `json:"https://aws.amazon.com/session_duration"`
	SessionName jsontext.Value `json:"https://aws.amazon.com/role_session_name"`
}

// The range of the claim session_duration.
const minSessionSeconds, maxSessionSeconds = 900, 43200

// Apply returns the name and the length of the session that a request may have. name is empty if the request leaves it to the token.
func (l Limits) Apply(roleARN, name string, length time.Duration) (string, time.Duration, *wire.Error) {
	name, nameErr := l.name(name)
	length, lengthErr := l.shorten(length)
	return name, length, cmp.Or(l.checkRole(roleARN), lengthErr, nameErr)
}

func (l Limits) checkRole(arn string) *wire.Error {
	var allowed jwt.Audience // also one string, or a list of them
	if l.Roles != nil && (allowed.UnmarshalJSON(l.Roles) != nil || !slices.Contains(allowed, arn)) {
		return invalid("The claim https://aws.amazon.com/roles does not list %s.", arn)
	}
	return nil
}

func (l Limits) shorten(length time.Duration) (time.Duration, *wire.Error) {
	if l.Duration == nil {
		return length, nil
	}

	var text string
	if json.Unmarshal(l.Duration, &text) != nil {
		text = string(l.Duration)
	}
	seconds, err := strconv.Atoi(text)
	if err != nil || seconds < minSessionSeconds || seconds > maxSessionSeconds {
		return 0, invalid("The claim https://aws.amazon.com/session_duration must be a whole number of seconds from %d to %d.",
			minSessionSeconds, maxSessionSeconds)
	}
	return min(length, time.Duration(seconds)*time.Second), nil
}

func (l Limits) name(requested string) (string, *wire.Error) {
	var claimed string
	switch {
	case l.SessionName == nil && requested == "":
		return "", wire.Errorf(wire.ValidationError, "RoleSessionName is missing, and the token has no claim that names the session.")
	case l.SessionName == nil:
		return requested, nil
	case json.Unmarshal(l.SessionName, &claimed) != nil || !httpapi.IsSessionName(claimed):
		return "", invalid("The claim https://aws.amazon.com/role_session_name must be %s.", httpapi.SessionNameRule)
	case requested != "" && requested != claimed:
		return "", wire.Errorf(wire.ValidationError, "RoleSessionName is %q, but the claim https://aws.amazon.com/role_session_name is %q: "+
			"set AWS_ROLE_SESSION_NAME to that name.", requested, claimed)
	}
	return claimed, nil
}
