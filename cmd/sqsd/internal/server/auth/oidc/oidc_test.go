package oidc

import (
	"encoding/base64"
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

	"sqsd/cmd/sqsd/internal/server/auth/oidc/oidctest"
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
	if _, err := i.Complete(t.Context()); err != nil || i.URL != cluster.URL || i.KeyCount() != 1 || i.CA != string(ca) {
		t.Errorf("got %+v, %v", i, err)
	}
}

func nest(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

func TestUnusableIssuerIsRejected(t *testing.T) {
	other := oidctest.New()
	other.URL = serve(t, other).URL
	nested := serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(nest(9000))) }))
	for want, i := range map[string]Issuer{
		"configuration is nested":   {URL: nested.URL, Source: Discovery},
		"key set is nested":         {URL: "a", Source: File, Keys: `{"keys": ` + nest(9000) + `}`},
		"more than 10000 values":    {URL: "a", Source: File, Keys: `{"keys": [` + strings.Repeat("0,", 100_000) + `0]}`},
		"must be an https URL":      {URL: "http://issuer.invalid", Source: Discovery},
		"status 302":                {URL: serve(t, http.RedirectHandler(other.URL, http.StatusFound)).URL, Source: Discovery},
		"calls itself":              {URL: other.URL + "/", Source: Discovery},
		"JSON Web Key Set":          {URL: "a", Source: File, Keys: "-----BEGIN PUBLIC KEY-----"},
		"has no public signing key": {URL: "a", Source: File, Keys: `{"keys": [{"kty": "oct", "k": "c2VjcmV0"}, {"kty": "new"}]}`},
	} {
		if _, err := i.Complete(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// discovered returns a keyring with a running issuer, and a channel with the key sets that the keyring stores.
func discovered(t *testing.T) (*Keyring, *oidctest.Issuer, <-chan string) {
	server, stored := oidctest.New(), make(chan string, 1)
	server.URL = serve(t, server).URL
	i := Issuer{Name: "idp", URL: server.URL, Source: Discovery}
	if _, err := i.Complete(t.Context()); err != nil {
		t.Fatal(err)
	}
	k := NewKeyring(func(_ Record, keys string) { stored <- keys }, slog.New(slog.DiscardHandler))
	k.Update([]Record{{Issuer: i}})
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
	k.Update([]Record{{Issuer: issuer}})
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

func TestRevocationDropsTheKeysThatWereNotStored(t *testing.T) {
	k, server, _ := discovered(t)
	e, issuer, _ := k.get("idp")
	server.Rotate()
	<-k.refresh(e).done
	_, _, before := k.get("idp")

	k.Update([]Record{{Issuer: issuer, Epoch: "revoked"}})
	if _, _, after := k.get("idp"); len(before) != 2 || len(after) != 1 || len(k.due()) != 1 {
		t.Errorf("%d keys became %d, and %d fetches are due", len(before), len(after), len(k.due()))
	}
}

func TestFetchFromBeforeARevocationAdmitsNoToken(t *testing.T) {
	k, server, stored := discovered(t)
	_, issuer, _ := k.get("idp")
	server.Rotate()
	server.DuringNextFetch(func() { k.Update([]Record{{Issuer: issuer, Epoch: "revoked"}}) })

	_, err := k.Verify(t.Context(), "idp", "sqsd", server.Token("pod"), time.Now)
	if err == nil || err.Code != wire.IDPCommunicationError || len(stored) > 0 {
		t.Errorf("got %v, and stored %d key sets", err, len(stored))
	}
}

func TestTokenShapeIsBounded(t *testing.T) {
	k, server, _ := discovered(t)
	encode := func(json string) string { return base64.RawURLEncoding.EncodeToString([]byte(json)) }
	header := `{"alg":"ES256","kid":"` + server.Key().KeyID + `","x":`
	claims := `{"iss":"` + server.URL + `","x":`
	for _, c := range []struct{ inHeader, inClaims, want string }{
		{nest(wire.MaxJSONDepth), "0", "nested more than 64 levels"},
		{"0", nest(wire.MaxJSONDepth), "nested more than 64 levels"},
		{"[" + strings.Repeat("{},", 200) + "0]", "0", "more than 128 values"},
		{nest(wire.MaxJSONDepth - 1), nest(wire.MaxJSONDepth - 1), "signature does not match"},
		{"0", "[" + strings.Repeat(`"group",`, 1500) + "0]", "signature does not match"},
	} {
		token := encode(header+c.inHeader+"}") + "." + encode(claims+c.inClaims+"}") + ".AAAA"
		if _, err := k.Verify(t.Context(), "idp", "sqsd", token, time.Now); err == nil || !strings.Contains(err.Text, c.want) {
			t.Errorf("%.20s and %.20s: got %v, want %q", c.inHeader, c.inClaims, err, c.want)
		}
	}
}

func TestUnusedMembersDoNotHideAKey(t *testing.T) {
	plain := oidctest.New().Keys()
	want, _ := canonicalKeys(plain)
	for _, member := range []string{`"x5c":["AAAA"]`, `"x5t":"AAAA="`, `"x5t#S256":"AAAA"`, `"x5u":":"`, `"x5c":"no list"`} {
		got, err := canonicalKeys([]byte(strings.Replace(string(plain), `"kty"`, member+`,"kty"`, 1)))
		if err != nil || got.Text != want.Text {
			t.Errorf("%s: got %v, %v", member, got, err)
		}
	}
}

func TestSkippedKeyHasAReason(t *testing.T) {
	server := oidctest.New()
	private, _ := server.Key().MarshalJSON()
	for key, want := range map[string]string{
		`{"kid":"a","kty":"RSA","n":"wwww","e":"AQAB"}`: `key 1 (kid "a") is skipped: it has 24 bits`,
		`{"kty":"RSA","use":"enc"}`:                     "for encryption",
		`{"kty":"RSA"}`:                                 "missing n/e",
		`{"kty":"EC","crv":"secp256k1"}`:                "unsupported",
		`{"kty":1}`:                                     "are strings",
		string(private):                                 "private",
	} {
		beside, err := canonicalKeys([]byte(strings.Replace(string(server.Keys()), "[", "["+key+",", 1)))
		if err != nil || len(beside.Skipped) != 1 || !strings.Contains(beside.Skipped[0], want) {
			t.Errorf("%s beside a valid key: got %q, %v, want %q", key, beside.Skipped, err, want)
		}
		if _, err := canonicalKeys([]byte(`{"keys":[` + key + `]}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s alone: got %v, want %q", key, err, want)
		}
	}
}

func FuzzKeys(f *testing.F) {
	f.Add(oidctest.New().Keys())
	f.Fuzz(func(t *testing.T, set []byte) {
		first, err := canonicalKeys(set)
		if again, _ := canonicalKeys([]byte(first.Text)); err == nil && again.Text != first.Text {
			t.Errorf("%s became %s", first.Text, again.Text)
		}
	})
}
