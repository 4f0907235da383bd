package sigv4

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/wire"
)

// signature holds the SigV4 parameters of a request. They are parsed but not yet verified.
type signature struct {
	accessKey     string
	scope         signingScope
	terminator    string // last element of the credential scope, as sent
	signedHeaders string // semicolon-separated header names
	value         string // hex-encoded HMAC
	token         string // session token, may be empty
	timestamp     string // signing time in the signatureTime layout
	time          time.Time
	// expires is the lifetime of a presigned URL. It is 0 if the signature came in the Authorization header.
	expires time.Duration
}

const (
	signatureAlgorithm   = "AWS4-HMAC-SHA256"
	signatureTime        = "20060102T150405Z"
	scopeDate            = "20060102"
	scopeTerminator      = "aws4_request"
	maxPresignedLifetime = 7 * 24 * time.Hour
)

// readSignature parses the signature from the Authorization header or the query string. It returns AccessDenied for an unsigned request.
func readSignature(r *http.Request, query []queryParameter) (*signature, *wire.Error) {
	if authorization := r.Header.Get("Authorization"); authorization != "" {
		return readAuthorization(r, authorization)
	}

	given := func(name string) bool {
		return slices.ContainsFunc(query, func(p queryParameter) bool { return p.name == name })
	}
	switch {
	case given("X-Amz-Algorithm") || given("X-Amz-Credential") || given("X-Amz-Signature"):
		return readPresigned(query)
	case given("AWSAccessKeyId") && given("Signature"):
		return nil, legacySignature()
	}
	return nil, wire.Errorf(wire.AccessDenied, "Access to the resource %s is denied.", wire.Clip(r.URL.Path))
}

func legacySignature() *wire.Error {
	return wire.Errorf(wire.InvalidSecurity, "The request must be signed with %s.", signatureAlgorithm)
}

func incomplete(format string, args ...any) *wire.Error {
	return wire.Errorf(wire.IncompleteSignature, format, args...)
}

// readAuthorization parses an Authorization header of the form
//
//	AWS4-HMAC-SHA256 Credential=…, SignedHeaders=…, Signature=…
func readAuthorization(r *http.Request, authorization string) (*signature, *wire.Error) {
	algorithm, rest, _ := strings.Cut(authorization, " ")
	switch {
	case algorithm == "AWS" || strings.HasPrefix(algorithm, "AWS3"):
		return nil, legacySignature()
	case algorithm != signatureAlgorithm:
		return nil, incomplete("Unsupported algorithm %s, must be %s.", wire.Clip(algorithm), signatureAlgorithm)
	}

	names := [...]string{"Credential", "SignedHeaders", "Signature"}
	var values [len(names)]string
	for part := range strings.SplitSeq(rest, ",") {
		name, value, found := strings.Cut(strings.TrimSpace(part), "=")
		i := slices.Index(names[:], name)
		if isDuplicate := i >= 0 && values[i] != ""; !found || isDuplicate {
			return nil, incomplete("The part %s of the Authorization header is not a key=value pair, or is duplicated.", wire.Clip(part))
		}
		if i >= 0 {
			values[i] = value
		}
	}

	for i, name := range names {
		if values[i] == "" {
			return nil, incomplete("The Authorization header requires the parameter %s.", name)
		}
	}

	s := &signature{signedHeaders: values[1], value: values[2], token: r.Header.Get("X-Amz-Security-Token")}
	if err := s.readCredential(values[0]); err != nil {
		return nil, err
	}

	if date := r.Header.Get("X-Amz-Date"); date != "" {
		return s, s.readTime(date)
	}
	date, err := http.ParseTime(r.Header.Get("Date"))
	if err != nil {
		return nil, incomplete("A signed request requires the header X-Amz-Date or the header Date.")
	}
	return s, s.readTime(date.UTC().Format(signatureTime))
}

// readPresigned parses the signature parameters of a presigned URL.
func readPresigned(query []queryParameter) (*signature, *wire.Error) {
	parts := map[string]string{}
	for _, p := range query {
		if _, duplicate := parts[p.name]; duplicate && strings.HasPrefix(p.name, "X-Amz-") {
			return nil, incomplete("The parameter %s is specified twice.", wire.Clip(p.name))
		}
		parts[p.name] = p.value
	}

	for _, name := range []string{
		"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "X-Amz-Signature",
	} {
		if parts[name] == "" {
			return nil, incomplete("A presigned URL requires the parameter %s.", name)
		}
	}
	if parts["X-Amz-Algorithm"] != signatureAlgorithm {
		return nil, incomplete("Unsupported algorithm, must be %s.", signatureAlgorithm)
	}

	s := &signature{
		signedHeaders: parts["X-Amz-SignedHeaders"], value: parts["X-Amz-Signature"], token: parts["X-Amz-Security-Token"],
	}
	seconds, err := strconv.Atoi(parts["X-Amz-Expires"])
	if err != nil || seconds < 1 || seconds > int(maxPresignedLifetime/time.Second) {
		return nil, incomplete("X-Amz-Expires must be a number from 1 to %d.", maxPresignedLifetime/time.Second)
	}
	s.expires = time.Duration(seconds) * time.Second

	if err := s.readCredential(parts["X-Amz-Credential"]); err != nil {
		return nil, err
	}
	return s, s.readTime(parts["X-Amz-Date"])
}

// readCredential parses {access key}/{date}/{region}/{service}/aws4_request. It scans from the right because the access key may contain
// slashes.
func (s *signature) readCredential(text string) *wire.Error {
	rest := text
	for _, part := range [...]*string{&s.terminator, &s.scope.service, &s.scope.region, &s.scope.date} {
		slash := max(0, strings.LastIndexByte(rest, '/'))
		*part = strings.TrimPrefix(rest[slash:], "/")
		rest = rest[:slash]
	}

	if rest == "" || rest[0] == '/' || s.terminator == "" || strings.Contains(text, "//") {
		return incomplete("The Credential must be an access key and a scope of date, region, service and terminator.")
	}
	s.accessKey = rest
	s.scope.accessKey = rest
	return nil
}

func (s *signature) readTime(text string) *wire.Error {
	if len(text) == len(signatureTime) {
		// Convert to RFC 3339, for which time.Parse has a fast path.
		at, err := time.Parse(time.RFC3339, text[:4]+"-"+text[4:6]+"-"+text[6:11]+":"+text[11:13]+":"+text[13:])
		if err == nil {
			s.time = at
			s.timestamp = text
			return nil
		}
	}
	return incomplete("The date %s is not of the form %s.", wire.Clip(text), signatureTime)
}

// checkTime rejects a signature that has expired or is dated more than MaxClockSkew in the future.
func (s *signature) checkTime(now time.Time) *wire.Error {
	lifetime := s.expires
	if lifetime == 0 {
		lifetime = MaxClockSkew
	}
	clock := func(at time.Time) string { return at.UTC().Format(signatureTime) }

	if now.After(s.time.Add(lifetime)) {
		return wire.Errorf(wire.InvalidSignature, "Signature expired: %s is now earlier than %s (%s - %s).", s.timestamp,
			clock(now.Add(-lifetime)), clock(now), lifetime)
	}
	if s.time.After(now.Add(MaxClockSkew)) {
		return wire.Errorf(wire.InvalidSignature, "Signature not yet current: %s is still later than %s (%s + %s).", s.timestamp,
			clock(now.Add(MaxClockSkew)), clock(now), MaxClockSkew)
	}
	return nil
}

// checkHeaders rejects a signature that does not cover Host and every X-Amz-* header, since those determine the request's meaning.
func (s *signature) checkHeaders(header http.Header) *wire.Error {
	if !s.signs(func(name string) bool { return name == "host" }) {
		return wire.Errorf(wire.InvalidSignature, "Host must be a signed header.")
	}

	const amzPrefix = "x-amz-"
	for name := range header {
		if len(name) > len(amzPrefix) && strings.EqualFold(name[:len(amzPrefix)], amzPrefix) &&
			!s.signs(func(signed string) bool { return strings.EqualFold(signed, name) }) {
			return wire.Errorf(wire.InvalidSignature, "%s must be a signed header.", wire.Clip(name))
		}
	}
	return nil
}

// signs reports whether the name of any signed header satisfies match.
func (s *signature) signs(match func(name string) bool) bool {
	for name := range strings.SplitSeq(s.signedHeaders, ";") {
		if match(name) {
			return true
		}
	}
	return false
}

// Region returns the region in a request's credential scope, without verifying the signature. It is empty if there is no valid one.
func Region(r *http.Request) string {
	region, _ := claimedScope(r)
	if len(region) > wire.MaxRegionLength || !wire.IsWord(region) {
		return ""
	}
	return region
}

// Service returns the service in a request's credential scope, without verifying the signature.
func Service(r *http.Request) string {
	_, service := claimedScope(r)
	return service
}

func claimedScope(r *http.Request) (region, service string) {
	_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	credential, _, _ = strings.Cut(credential, ",")
	if credential == "" && strings.Contains(r.URL.RawQuery, "X-Amz-Credential") {
		credential = r.URL.Query().Get("X-Amz-Credential")
	}
	part := strings.Split(strings.TrimSpace(credential), "/") // key, date, region, service, terminator
	if len(part) < 5 {
		return "", ""
	}
	return part[len(part)-3], part[len(part)-2]
}
