// Package sigv4 verifies requests that are signed with AWS Signature Version 4.
package sigv4

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"hash"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/wire"
	"sqsd/wire/cache"
)

// Credential is the server-side record of an access key.
type Credential struct {
	// Secret is the secret access key. If it is empty, every request is rejected.
	Secret string
	// SessionToken, if not empty, must accompany every request.
	SessionToken string
	// Expires is the expiry time of the access key. The zero value means that it never expires.
	Expires time.Time
	// Used, if not nil, is set once a client has authenticated with the secret.
	Used *atomic.Bool
	// Identity and Session are set for the temporary credentials of a role. Identity then replaces the access key in the request.
	Identity string
	Session  *wire.Session
}

// MarkUsed sets Used. It skips the write if Used is already set, to avoid cache line contention.
func (c *Credential) MarkUsed() {
	if c.Used != nil && !c.Used.Load() {
		c.Used.Store(true)
	}
}

// Expired reports whether the access key has expired at the given time.
func (c *Credential) Expired(now time.Time) bool {
	return !c.Expires.IsZero() && !now.Before(c.Expires)
}

// Config configures a [Verifier]. Lookup and Now are required.
type Config struct {
	// Lookup returns the credential for an access key, or the zero Credential if the key is unknown. An error means that the lookup itself
	// failed. Lookup is called for every request and must be safe for concurrent use.
	Lookup func(ctx context.Context, accessKey string) (Credential, *wire.Error)
	// Resume, if not nil, precedes Lookup for a request with a session token. It returns the credential that it derives from the two, or
	// the zero Credential if the access key is not that of a role's session.
	Resume func(ctx context.Context, accessKey, token string) (Credential, *wire.Error)
	// Now is the server's clock.
	Now func() time.Time
	// Region is the region that requests must be signed for. If it is empty, any region is accepted.
	Region string
	// service is the service name in the credential scope. It is "sqs" except in tests with the published AWS examples.
	service string
}

// Verifier checks that a request carries a valid SigV4 signature of a known access key, in its headers or its URL (sqs-semantics 1.7,
// 1.8). It is safe for concurrent use.
type Verifier struct {
	config Config

	mu sync.Mutex
	// keys caches the signing keys of verified requests.
	keys cache.Map[signingScope, *signingKey]
}

// signingScope holds the inputs, other than the secret, that identify a signing key.
type signingScope struct{ accessKey, date, region, service string }

type signingKey struct {
	secret string // the secret that key was derived from, kept to detect rotation
	key    []byte
	hashes sync.Pool // reusable HMAC states initialized with key
}

const (
	// MaxClockSkew is the largest accepted difference between a signature's timestamp and the server's clock.
	MaxClockSkew = 15 * time.Minute
	// maxCachedBytes limits the memory of the signing keys. Each takes about signingKeyBytes, and its scope, which the client chooses.
	maxCachedBytes, signingKeyBytes = 16 << 20, 1 << 10

	snsService      = "sns"
	stsService      = "sts"
	stsGlobalRegion = "us-east-1" // SDKs that use the global STS endpoint sign for this region
)

// NewVerifier validates the configuration and returns a Verifier.
func NewVerifier(config Config) (*Verifier, error) {
	if config.Lookup == nil || config.Now == nil {
		return nil, errors.New("signature verifier: Lookup and Now are required")
	}
	config.service = cmp.Or(config.service, "sqs")
	return &Verifier{config: config}, nil
}

// Claim is the identity that a request asserts. It must not be trusted until [Verifier.Verify] has checked the signature, which also
// covers the body.
type Claim struct {
	*signature
	query []queryParameter
	Credential
}

// ReadClaim runs the checks that do not need the body, so that the server can reject an unknown caller without reading it. The access key
// that the request names, if any, is returned even on error.
func (v *Verifier) ReadClaim(r *http.Request) (c *Claim, accessKey string, rejection *wire.Error) {
	query, err := parseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, "", err
	}
	s, err := readSignature(r, query)
	if err != nil {
		return nil, "", err
	}

	credential, err := v.credentialOf(r.Context(), s)
	if err != nil {
		return nil, s.accessKey, err
	}
	if credential.Secret == "" || subtle.ConstantTimeCompare([]byte(s.token), []byte(credential.SessionToken)) != 1 {
		return nil, s.accessKey, wire.InvalidToken()
	}

	now := v.config.Now()
	if credential.Expired(now) {
		return nil, s.accessKey, wire.TokenExpired()
	}
	if err := v.checkScope(s); err != nil {
		return nil, s.accessKey, err
	}
	if err := s.checkTime(now); err != nil {
		return nil, s.accessKey, err
	}
	if err := s.checkHeaders(r.Header); err != nil {
		return nil, s.accessKey, err
	}

	return &Claim{s, query, credential}, cmp.Or(credential.Identity, s.accessKey), nil
}

func (v *Verifier) credentialOf(ctx context.Context, s *signature) (Credential, *wire.Error) {
	if s.token != "" && v.config.Resume != nil {
		if c, err := v.config.Resume(ctx, s.accessKey, s.token); err != nil || c.Secret != "" {
			return c, err
		}
	}
	return v.config.Lookup(ctx, s.accessKey)
}

// Verify checks the signature of a request. payload is the hash of its whole body.
func (v *Verifier) Verify(r *http.Request, c *Claim, payload *[sha256.Size]byte) *wire.Error {
	key, hit := v.signingKey(c.signature, c.Secret)

	buf := canonicalBuffers.Get().(*[]byte)
	defer canonicalBuffers.Put(buf)
	canonical := appendCanonicalRequest((*buf)[:0], r, c.query, c.signature, payload)
	all := c.appendStringToSign(canonical, canonical)
	*buf = all

	var want [2 * sha256.Size]byte
	hex.Encode(want[:], key.sign(all[len(canonical):]))
	if subtle.ConstantTimeCompare(want[:], []byte(c.value)) != 1 {
		return mismatch(r)
	}

	if !hit {
		v.cacheKey(c.signature, key)
	}
	c.MarkUsed()
	return nil
}

// mismatch describes a wrong signature. The server cannot tell a wrong secret from a request that has changed on its way, so it shows
// the parts that proxies rewrite. Client libraries match the first sentence.
func mismatch(r *http.Request) *wire.Error {
	return wire.Errorf(wire.InvalidSignature, "The request signature we calculated does not match the signature you provided. "+
		"Check your secret access key and signing method. The server verified the host %.300q and the path %.300q: if the client used "+
		"others, a proxy has changed them.", r.Host, cmp.Or(r.URL.EscapedPath(), "/"))
}

// canonicalBuffers pools the buffers that hold a canonical request and its string to sign.
var canonicalBuffers = sync.Pool{New: func() any { return new([]byte) }}

// checkScope rejects a signature for another region, service or date. Once the request is decoded, CheckService narrows this.
func (v *Verifier) checkScope(s *signature) *wire.Error {
	wrong := func(what, want string) *wire.Error {
		return wire.Errorf(wire.InvalidSignature, "Credential should be scoped to a valid %s: %s.", what, want)
	}
	isSTS := s.scope.service == stsService
	switch {
	case v.config.Region != "" && s.scope.region != v.config.Region && !(isSTS && s.scope.region == stsGlobalRegion):
		return wrong("region", v.config.Region)
	case s.scope.service != v.config.service && s.scope.service != snsService && !isSTS:
		return v.wrongService()
	case s.terminator != scopeTerminator:
		return wrong("terminator", scopeTerminator)
	case s.scope.date != s.timestamp[:len(scopeDate)]:
		return wrong("date", s.timestamp[:len(scopeDate)])
	}
	return nil
}

// CheckService rejects a request whose credential scope does not match the service of its action.
func (v *Verifier) CheckService(c *Claim, req wire.Request) *wire.Error {
	want := v.config.service
	if req.Resource().Kind == wire.TopicKind {
		want = snsService
	}
	isSTS := req.Action() == wire.GetCallerIdentity || req.Action() == wire.AssumeRoleWithWebIdentity
	if c.scope.service != want && !isSTS {
		return v.wrongService()
	}
	return nil
}

func (v *Verifier) wrongService() *wire.Error {
	return wire.Errorf(wire.InvalidSignature, "Credential should be scoped to a valid service: %s, or %s for topics. %s",
		v.config.service, snsService, wire.ImplementedServices)
}

// signingKey returns the key for a signature's scope, and reports whether it came from the cache.
func (v *Verifier) signingKey(s *signature, secret string) (k *signingKey, hit bool) {
	v.mu.Lock()
	cached, _ := v.keys.Get(s.scope)
	v.mu.Unlock()
	if cached != nil && cached.secret == secret {
		return cached, true
	}

	k = &signingKey{secret: secret, key: []byte("AWS4" + secret)}
	for _, part := range []string{s.scope.date, s.scope.region, s.scope.service, scopeTerminator} {
		k = &signingKey{secret: secret, key: k.sign([]byte(part))}
	}
	return k, false
}

// cacheKey adds a signing key to the cache. The signature must have been verified; otherwise unauthenticated clients could fill the cache
// with scopes of their choice.
func (v *Verifier) cacheKey(s *signature, key *signingKey) {
	scope := s.scope
	bytes := signingKeyBytes
	for _, part := range [...]*string{&scope.accessKey, &scope.date, &scope.region, &scope.service} {
		*part = strings.Clone(*part) // a substring would retain the whole header
		bytes += len(*part)
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	v.keys.Sweep(v.config.Now())
	v.keys.Put(scope, key, bytes)
	v.keys.Trim(maxCachedBytes, nil)
}

// sign returns the HMAC-SHA256 of text.
func (k *signingKey) sign(text []byte) []byte {
	h, found := k.hashes.Get().(hash.Hash)
	if !found {
		h = hmac.New(sha256.New, k.key)
	}
	defer k.hashes.Put(h)
	h.Reset()
	h.Write(text)
	return h.Sum(nil)
}
