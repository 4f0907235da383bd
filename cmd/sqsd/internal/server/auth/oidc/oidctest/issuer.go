// Package oidctest has an OpenID Connect issuer for tests.
package oidctest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
)

// Issuer serves its configuration and its keys, at the paths of Kubernetes. It is safe for concurrent use once URL is set.
type Issuer struct {
	URL string
	// Down makes it respond with 503, and Fetches counts the requests for its keys.
	Down    atomic.Bool
	Fetches atomic.Int32

	duringFetch atomic.Pointer[func()]

	mu   sync.Mutex
	keys []jose.JSONWebKey // the last one signs
}

// New returns an issuer with one key.
func New() *Issuer {
	i := &Issuer{}
	i.Rotate()
	return i
}

// Rotate publishes a new key beside the previous one, and signs with it.
func (i *Issuer) Rotate() {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // cannot fail
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys = append(i.keys[max(0, len(i.keys)-1):], jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"})
}

// Withdraw stops publishing the key that signs, and signs with the previous one again.
func (i *Issuer) Withdraw() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.keys = i.keys[:len(i.keys)-1]
}

// DuringNextFetch calls f once, while a response with the keys from before the call is on its way.
func (i *Issuer) DuringNextFetch(f func()) { i.duringFetch.Store(&f) }

// Key returns the private key that signs.
func (i *Issuer) Key() jose.JSONWebKey {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.keys[len(i.keys)-1]
}

// Keys returns the public keys as a JSON Web Key Set.
func (i *Issuer) Keys() []byte {
	i.mu.Lock()
	defer i.mu.Unlock()
	var set jose.JSONWebKeySet
	for _, k := range i.keys {
		set.Keys = append(set.Keys, k.Public())
	}
	text, _ := json.Marshal(set) // cannot fail
	return text
}

// Claims returns the claims of a token for sqsd that is valid for an hour.
func (i *Issuer) Claims(subject string) jwt.Claims {
	return jwt.Claims{Issuer: i.URL, Subject: subject, Audience: jwt.Audience{"sqsd"}, Expiry: jwt.NewNumericDate(time.Now().Add(time.Hour))}
}

// Token returns a token with the default claims.
func (i *Issuer) Token(subject string) string { return Sign(i.Key(), i.Claims(subject)) }

// Sign returns a token. It panics if the key does not suit its algorithm.
func Sign(key jose.JSONWebKey, claims jwt.Claims) string {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.SignatureAlgorithm(key.Algorithm), Key: key}, nil)
	if err != nil {
		panic(err)
	}
	token, err := jwt.Signed(signer).Claims(claims).Serialize()
	if err != nil {
		panic(err)
	}
	return token
}

// ServeHTTP implements [http.Handler].
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const keysPath = "/openid/v1/jwks"
	switch {
	case i.Down.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case r.URL.Path == "/.well-known/openid-configuration":
		_ = json.NewEncoder(w).Encode(map[string]string{"issuer": i.URL, "jwks_uri": i.URL + keysPath})
	case r.URL.Path == keysPath:
		i.Fetches.Add(1)
		keys := i.Keys()
		if f := i.duringFetch.Swap(nil); f != nil {
			(*f)()
		}
		_, _ = w.Write(keys)
	default:
		http.NotFound(w, r)
	}
}
