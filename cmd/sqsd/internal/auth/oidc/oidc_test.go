package oidc

import (
	"encoding/pem"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/auth/oidc/oidctest"
	"sqsd/wire"
)

func serve(t *testing.T, h http.Handler) *httptest.Server {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server
}

func TestKubernetesGetsTheNodesTokenAndNoOtherAddressDoes(t *testing.T) {
	cluster := oidctest.New()
	cluster.URL = serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a discovered address was called") })).URL
	api := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer own" {
			cluster.ServeHTTP(w, r)
		}
	}))
	defer api.Close()
	host, port, _ := net.SplitHostPort(api.Listener.Addr().String())
	t.Setenv("KUBERNETES_SERVICE_HOST", host)
	t.Setenv("KUBERNETES_SERVICE_PORT", port)
	defer func(dir string) { serviceAccountDir = dir }(serviceAccountDir)
	serviceAccountDir = t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: api.Certificate().Raw})
	for name, content := range map[string][]byte{"token": []byte("own\n"), "ca.crt": ca} {
		if err := os.WriteFile(filepath.Join(serviceAccountDir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	i := Issuer{Source: Kubernetes}
	if err := i.Complete(t.Context()); err != nil || i.URL != cluster.URL || i.KeyCount() != 1 || i.CA != string(ca) {
		t.Errorf("got %+v, %v", i, err)
	}
}

func TestUnusableIssuerIsRejected(t *testing.T) {
	other := oidctest.New()
	other.URL = serve(t, other).URL
	for want, i := range map[string]Issuer{
		"must be an https URL":      {URL: "http://issuer.invalid", Source: Discovery},
		"status 302":                {URL: serve(t, http.RedirectHandler(other.URL, http.StatusFound)).URL, Source: Discovery},
		"calls itself":              {URL: other.URL + "/", Source: Discovery},
		"JSON Web Key Set":          {URL: "a", Source: File, Keys: "-----BEGIN PUBLIC KEY-----"},
		"has no public signing key": {URL: "a", Source: File, Keys: `{"keys": [{"kty": "oct", "k": "c2VjcmV0"}, {"kty": "new"}]}`},
	} {
		if err := i.Complete(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// discovered returns a keyring with a running issuer, and a channel with the key sets that the keyring stores.
func discovered(t *testing.T) (*Keyring, *oidctest.Issuer, <-chan string) {
	server, stored := oidctest.New(), make(chan string, 1)
	server.URL = serve(t, server).URL
	i := Issuer{Name: "idp", URL: server.URL, Source: Discovery}
	if err := i.Complete(t.Context()); err != nil {
		t.Fatal(err)
	}
	k := NewKeyring(func(_ Issuer, keys string) { stored <- keys }, slog.New(slog.DiscardHandler))
	k.Update([]Issuer{i})
	return k, server, stored
}

func TestNewKeyIsFetchedOnceAndStored(t *testing.T) {
	k, server, stored := discovered(t)
	server.Rotate()
	for range 3 {
		if _, err := k.Verify(t.Context(), "idp", "sqsd", server.Token("pod"), time.Now); err != nil {
			t.Fatal(err)
		}
	}
	if keys := <-stored; !strings.Contains(keys, server.Key().KeyID) || server.Fetches.Load() != 2 {
		t.Errorf("stored %s after %d fetches", keys, server.Fetches.Load())
	}
}

func TestNewKeyWithAKnownIDIsFetched(t *testing.T) {
	k, server, stored := discovered(t)
	_, issuer, _ := k.get("idp")
	formerID := server.Key().KeyID
	server.Rotate()
	issuer.Keys = strings.ReplaceAll(issuer.Keys, formerID, server.Key().KeyID)
	k.Update([]Issuer{issuer})
	_, before := k.Verify(t.Context(), "idp", "sqsd", server.Token("pod"), time.Now)
	<-stored
	if _, after := k.Verify(t.Context(), "idp", "sqsd", server.Token("pod"), time.Now); before == nil || after != nil {
		t.Errorf("got %v, and after the fetch %v", before, after)
	}
}

func TestOutageFailsOnlyTheTokensOfANewKey(t *testing.T) {
	k, server, _ := discovered(t)
	known := server.Token("pod")
	server.Rotate()
	server.Down.Store(true)
	_, ofNewKey := k.Verify(t.Context(), "idp", "sqsd", server.Token("pod"), time.Now)
	_, ofKnownKey := k.Verify(t.Context(), "idp", "sqsd", known, time.Now)
	if ofNewKey == nil || ofNewKey.Code != wire.IDPCommunicationError || ofKnownKey != nil || len(k.Failures()) != 1 {
		t.Errorf("got %v and %v; the failures are %q", ofNewKey, ofKnownKey, k.Failures())
	}
}

func FuzzKeys(f *testing.F) {
	f.Add(oidctest.New().Keys())
	f.Fuzz(func(t *testing.T, set []byte) {
		text, err := canonicalKeys(set)
		if again, _ := canonicalKeys([]byte(text)); err == nil && again != text {
			t.Errorf("%s became %s", text, again)
		}
	})
}
