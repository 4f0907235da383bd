// Package sigv4 verifies requests that are signed with AWS Signature Version 4.
package sigv4

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"hash"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/wire"
)

// Credential is the server-side record of an access key.
type Credential struct {
	// Secret signs requests; with an empty one none is accepted.
	Secret string
	// SessionToken must come with every request if it is not empty.
	SessionToken string
	// Expires is when the access key ends; never if zero.
	Expires time.Time
	// Used is set when somebody has shown to know the secret. It may be nil.
	Used *atomic.Bool
}

// MarkUsed sets Used. It skips the write if Used is already set, to avoid cache line contention.
func (c *Credential) MarkUsed() {
	if c.Used != nil && !c.Used.Load() {
		c.Used.Store(true)
	}
}

// Expired says whether the access key has ended.
func (c *Credential) Expired(now time.Time) bool {
	return !c.Expires.IsZero() && !now.Before(c.Expires)
}

// Config configures a [Verifier]. Lookup and Now are required.
type Config struct {
	// Lookup finds an access key, and returns the zero Credential if nobody has it, or an error if that cannot be found out. It is called
	// for every request, from many goroutines.
	Lookup func(ctx context.Context, accessKey string) (Credential, *wire.Error)
	// Now is the server's clock.
	Now func() time.Time
	// Region is the region that requests must be signed for; any if empty.
	Region string
	// service is the service name in the credential scope. It is "sqs" except in tests with the published AWS examples.
	service string
}

// Verifier checks that requests are signed by a known access key with Signature Version 4, in headers or in the URL
// (sqs-semantics 1.7, 1.8). It may be used from many goroutines.
type Verifier struct {
	config Config

	mu   sync.Mutex
	keys map[signingScope]*signingKey // of verified requests, at most maxSigningKeys
}

// signingScope is what a signing key depends on besides the secret.
type signingScope struct{ accessKey, date, region, service string }

type signingKey struct {
	secret string // from which the key was derived: an access key can get another
	key    []byte
	hashes sync.Pool // with the key
}

const (
	// MaxClockSkew is how far the date of a signature may be from the server's clock.
	MaxClockSkew   = 15 * time.Minute
	maxSigningKeys = 1024

	snsService      = "sns"
	stsService      = "sts"
	stsGlobalRegion = "us-east-1" // SDKs that use the global STS endpoint sign for this region
)

// NewVerifier validates the configuration and returns a Verifier.
func NewVerifier(config Config) (*Verifier, error) {
	if config.Lookup == nil || config.Now == nil {
		return nil, errors.New("signature verifier: Lookup and Now are required")
	}
	if config.service == "" {
		config.service = "sqs"
	}
	return &Verifier{config: config, keys: make(map[signingScope]*signingKey)}, nil
}

// Claim is what the headers of a request state about its caller. The signature, which also covers the body, proves it.
type Claim struct {
	*signature
	query []queryParameter
	Credential
}

// ReadClaim rejects a request that is invalid whatever its body is, so that the body of an unknown caller need not be read. Even then
// it returns the access key that the request names, if any.
func (v *Verifier) ReadClaim(r *http.Request) (c *Claim, accessKey string, refused *wire.Error) {
	query, err := parseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, "", err
	}
	s, err := readSignature(r, query)
	if err != nil {
		return nil, "", err
	}
	credential, err := v.config.Lookup(r.Context(), s.accessKey)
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
	return &Claim{s, query, credential}, s.accessKey, nil
}

// Verify checks the signature of a request. payload is the hash of its whole body.
func (v *Verifier) Verify(r *http.Request, c *Claim, payload *[sha256.Size]byte) *wire.Error {
	key, kept := v.signingKey(c.signature, c.Secret)
	texts := signedTexts.Get().(*[]byte)
	defer signedTexts.Put(texts)
	canonical := appendCanonicalRequest((*texts)[:0], r, c.query, c.signature, payload)
	all := c.appendStringToSign(canonical, canonical)
	*texts = all
	var want [2 * sha256.Size]byte
	hex.Encode(want[:], key.sign(all[len(canonical):]))
	if subtle.ConstantTimeCompare(want[:], []byte(c.value)) != 1 {
		return wire.Errorf(wire.InvalidSignature, "The request signature we calculated does not match the signature you provided. "+
			"Check your secret access key and signing method.")
	}
	if !kept {
		v.keep(c.signature, key)
	}
	c.MarkUsed()
	return nil
}

// signedTexts are buffers for what signatures are made of.
var signedTexts = sync.Pool{New: func() any { return new([]byte) }}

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

// CheckService rejects a request that is signed for another service than its own.
func (v *Verifier) CheckService(c *Claim, req wire.Request) *wire.Error {
	want := v.config.service
	if req.Resource().Kind == wire.TopicKind {
		want = snsService
	}
	if c.scope.service != want && req.Action() != wire.GetCallerIdentity {
		return v.wrongService()
	}
	return nil
}

func (v *Verifier) wrongService() *wire.Error {
	return wire.Errorf(wire.InvalidSignature, "Credential should be scoped to a valid service: %s, or %s for topics. %s", v.config.service, snsService,
		wire.ImplementedServices)
}

// signingKey is the key for a signature's scope, and says whether it was kept.
func (v *Verifier) signingKey(s *signature, secret string) (k *signingKey, kept bool) {
	v.mu.Lock()
	cached := v.keys[s.scope]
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

// keep remembers the key of a signature that was right; others could fill the memory with keys of their choice.
func (v *Verifier) keep(s *signature, key *signingKey) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.keys) >= maxSigningKeys {
		clear(v.keys)
	}
	v.keys[s.scope] = key
}

// sign is HMAC-SHA256.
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
