package oidc

import (
	"context"
	"errors"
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
)

// Claims are the verified claims of a token.
type Claims struct{ Issuer, Subject string }

// Verify checks that an issuer has signed a token for an audience, and that it is valid now. Errors name the claim at fault, and never
// contain the token.
func (k *Keyring) Verify(ctx context.Context, issuerName, audience, text string, now func() time.Time) (Claims, *wire.Error) {
	token, claims, err := k.parseToken(text)
	if err != nil {
		return Claims{}, err
	}
	e, issuer, keys := k.get(issuerName)
	if e == nil || claims.Issuer != issuer.URL {
		return Claims{}, invalid("The claim iss is %q, which is not the role's issuer.", wire.Truncate(claims.Issuer, maxClaimEcho))
	}
	isSigned, isKeyKnown := k.checkSignature(token, keys)
	if !isSigned && !isKeyKnown && issuer.Source != File {
		if err := k.awaitKeys(ctx, e, issuerName); err != nil {
			return Claims{}, err
		}
		_, _, keys = k.get(issuerName)
		isSigned, isKeyKnown = k.checkSignature(token, keys)
	}
	switch kid := wire.Truncate(token.Headers[0].KeyID, maxClaimEcho); {
	case isSigned:
		return Claims{claims.Issuer, claims.Subject}, checkClaims(claims, audience, now())
	case isKeyKnown:
		if issuer.Source != File { // the issuer may have given a new key the same ID
			k.refresh(e)
		}
		return Claims{}, invalid("The signature does not match the issuer's key with the kid %q, or its alg.", kid)
	default:
		return Claims{}, invalid("The issuer has no key with the kid %q that made the signature.", kid)
	}
}

// parseToken returns a token and its unverified claims.
func (k *Keyring) parseToken(text string) (*jwt.JSONWebToken, *jwt.Claims, *wire.Error) {
	k.verifying.Lock()
	defer k.verifying.Unlock()
	token, err := jwt.ParseSigned(text, algorithms)
	if other, ok := errors.AsType[*jose.ErrUnexpectedSignatureAlgorithm](err); ok {
		return nil, nil, invalid("The header alg is %q, but must be one of %v.", wire.Truncate(string(other.Got), maxClaimEcho), algorithms)
	}
	claims := &jwt.Claims{}
	if err != nil || token.UnsafeClaimsWithoutVerification(claims) != nil {
		return nil, nil, invalid("WebIdentityToken is not a signed JSON Web Token with valid claims.")
	}
	return token, claims, nil
}

// checkSignature tries the keys with the token's key ID, or all keys if either has none.
func (k *Keyring) checkSignature(token *jwt.JSONWebToken, keys []jose.JSONWebKey) (isSigned, isKeyKnown bool) {
	k.verifying.Lock()
	defer k.verifying.Unlock()
	header := token.Headers[0]
	for _, key := range keys {
		areNamed := header.KeyID != "" && key.KeyID != ""
		if areNamed && header.KeyID != key.KeyID {
			continue
		}
		isKeyKnown = isKeyKnown || areNamed
		allowsAlgorithm := key.Algorithm == "" || key.Algorithm == header.Algorithm
		if allowsAlgorithm && token.Claims(key.Key) == nil {
			return true, true
		}
	}
	return false, isKeyKnown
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
