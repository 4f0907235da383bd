package oidc

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"sqsd/wire"
)

// algorithms are those with public keys. With a symmetric one, anybody could sign with an issuer's public key.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

const (
	// maxIssuerLead is how far an issuer's clock may be ahead. A new token would otherwise not be valid yet.
	maxIssuerLead = 5 * time.Minute
	// maxSubject keeps session tokens small. Kubernetes' longest subject has 339 bytes.
	maxSubject = 1024
	// maxClaimEcho limits an unverified claim in an error.
	maxClaimEcho = 256
	// maxWaiters bounds the memory of unauthenticated requests that wait for one fetch. SDKs retry the others.
	maxWaiters = 256
	// maxHeaderValues bounds the work for a header, which go-jose decodes completely, and again for each key. Issuers send up to ten.
	maxHeaderValues = 128
)

// Claims are the verified claims of a token.
type Claims struct {
	Issuer, Subject string
	Limits          Limits
}

// payload has the claims that sqsd reads.
type payload struct {
	jwt.Claims
	Limits
}

// Verify checks that an issuer has signed a token for an audience, and that it is valid now. Errors name the claim at fault, and never
// contain the token.
func (k *Keyring) Verify(ctx context.Context, issuerName, audience, text string, now func() time.Time) (Claims, *wire.Error) {
	e, issuer, keys := k.get(issuerName)
	s, err := k.checkSignature(text, issuer.URL, keys)
	if err != nil {
		return Claims{}, err
	}

	var fetchErr *wire.Error
	if !s.isKeyKnown && issuer.Source != File {
		fetchErr = k.awaitKeys(ctx, e, issuerName)
		e, issuer, keys = k.get(issuerName) // even without the fetch, another node may have stored the key
		s, err = k.checkSignature(text, issuer.URL, keys)
	}

	switch {
	case err != nil:
		return Claims{}, err
	case s.claims != nil:
		return Claims{s.claims.Issuer, s.claims.Subject, s.claims.Limits}, checkClaims(&s.claims.Claims, audience, now())
	case s.isKeyKnown:
		if issuer.Source != File { // the issuer may have given a new key the same ID
			k.refresh(e)
		}
		return Claims{}, invalid("The signature does not match the issuer's key with the kid %q, or its alg.", s.keyID)
	case fetchErr != nil:
		return Claims{}, fetchErr
	default:
		return Claims{}, invalid("The issuer has no key with the kid %q that made the signature.", s.keyID)
	}
}

// signature is the result of checking one.
type signature struct {
	claims     *payload // nil unless a key of the issuer has made it
	keyID      string   // for errors
	isKeyKnown bool
}

// checkSignature tries the keys with the token's key ID, or all keys if either has none. A parsed token can be many times larger than its
// text, and belongs to no memory budget. So only one exists at a time, and a request that waits keeps only the text.
func (k *Keyring) checkSignature(text, issuerURL string, keys []jose.JSONWebKey) (signature, *wire.Error) {
	k.verifying.Lock()
	defer k.verifying.Unlock()
	token, claims, err := parseToken(text)
	if err != nil {
		return signature{}, err
	}
	if issuerURL == "" || claims.Issuer != issuerURL {
		return signature{}, invalid("The claim iss is %q, which is not the role's issuer.", wire.Truncate(claims.Issuer, maxClaimEcho))
	}

	header := token.Headers[0]
	s := signature{keyID: wire.Truncate(header.KeyID, maxClaimEcho)}
	for _, key := range keys {
		areNamed := header.KeyID != "" && key.KeyID != ""
		if areNamed && header.KeyID != key.KeyID {
			continue
		}

		s.isKeyKnown = s.isKeyKnown || areNamed
		allowsAlgorithm := key.Algorithm == "" || key.Algorithm == header.Algorithm
		if allowsAlgorithm && token.Claims(key.Key) == nil {
			return signature{claims: claims, isKeyKnown: true}, nil
		}
	}
	return s, nil
}

// parseToken returns a token and its unverified claims.
func parseToken(text string) (*jwt.JSONWebToken, *payload, *wire.Error) {
	if err := checkTokenShape(text); err != nil {
		return nil, nil, err
	}

	token, err := jwt.ParseSigned(text, algorithms)
	if other, ok := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); ok {
		return nil, nil, invalid("The header alg is %q, but must be one of %v.", wire.Truncate(string(other.Got), maxClaimEcho), algorithms)
	}

	claims := &payload{}
	if err != nil || token.UnsafeClaimsWithoutVerification(claims) != nil {
		return nil, nil, malformed()
	}
	return token, claims, nil
}

// checkTokenShape protects the request's stack: go-jose decodes recursively, and a stack that has grown lasts as long as the connection.
func checkTokenShape(text string) *wire.Error {
	parts := strings.SplitN(text, ".", 3)
	if len(parts) != 3 {
		return malformed()
	}
	header, headerErr := base64.RawURLEncoding.DecodeString(parts[0])
	claims, claimsErr := base64.RawURLEncoding.DecodeString(parts[1])
	if headerErr != nil || claimsErr != nil {
		return malformed()
	}

	headerShape, claimsShape := wire.MeasureJSON(header), wire.MeasureJSON(claims)
	switch {
	case max(headerShape.Depth, claimsShape.Depth) > wire.MaxJSONDepth:
		return invalid("The token's header or claims are nested more than %d levels deep.", wire.MaxJSONDepth)
	case headerShape.Values > maxHeaderValues:
		return invalid("The token's header has more than %d values.", maxHeaderValues)
	}
	return nil
}

func malformed() *wire.Error {
	return invalid("WebIdentityToken is not a signed JSON Web Token with valid claims.")
}

// awaitKeys waits for the next fetch, so that a token is never rejected for a key that the issuer had already published.
func (k *Keyring) awaitKeys(ctx context.Context, e *entry, issuerName string) *wire.Error {
	f := k.refresh(e)
	if f.waiters.Add(1) <= maxWaiters {
		select {
		case <-f.done:
			if f.err == nil {
				return nil
			}
		case <-ctx.Done():
		}
	}
	return wire.Errorf(wire.IDPCommunicationError,
		"The token's kid is unknown, and the keys of the issuer %s cannot be fetched. Run sqsd doctor.", issuerName)
}

func checkClaims(c *jwt.Claims, audience string, now time.Time) *wire.Error {
	utc := func(d *jwt.NumericDate) string { return d.Time().UTC().Format(time.RFC3339) }
	switch {
	case c.Expiry == nil:
		return invalid("The claim exp is missing: use a token that expires, such as a projected service account token.")
	case !now.Before(c.Expiry.Time()):
		return wire.Errorf(wire.ExpiredIdentityToken, "The claim exp is %s, which has passed.", utc(c.Expiry))
	case c.NotBefore != nil && c.NotBefore.Time().After(now.Add(maxIssuerLead)):
		return invalid("The claim nbf is %s, which is in the future.", utc(c.NotBefore))
	case !c.Audience.Contains(audience):
		return invalid("The claim aud is %q, but the role needs %q.", []string(c.Audience), audience)
	case c.Subject == "" || len(c.Subject) > maxSubject:
		return invalid("The claim sub must have 1 to %d bytes.", maxSubject)
	}
	return nil
}

func invalid(format string, args ...any) *wire.Error {
	return wire.Errorf(wire.InvalidIdentityToken, format, args...)
}
