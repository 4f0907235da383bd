package console

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
	"sqsd/wire/sigv4"
)

// FuzzCookie checks that only a cookie that the console has issued is accepted as a session.
func FuzzCookie(f *testing.F) {
	s := &logins{&Sessions{}, time.Now, func(_ context.Context, accessKey string) (credential sigv4.Credential, _ *wire.Error) {
		if accessKey == "AKIA" {
			credential.Secret = "secret"
		}
		return credential, nil
	}, cookieName(1)}
	w := httptest.NewRecorder()
	if !s.start(w, httptest.NewRequest(http.MethodPost, "/", nil), "AKIA", "secret") {
		f.Fatal("the right secret is refused")
	}
	good := w.Result().Cookies()[0].Value
	f.Add(good)
	f.Add(strings.ToLower(good))
	f.Add(sessionID(good))
	f.Add("")
	f.Fuzz(func(t *testing.T, value string) {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("Cookie", s.cookie+"="+value)
		sent, err := r.Cookie(s.cookie)
		if key, ok := s.find(r); ok != (err == nil && sent.Value == good) || (ok && key != "AKIA") {
			t.Errorf("%q is a login of %q: %v", value, key, ok)
		}
	})
}

func TestSessionExpires(t *testing.T) {
	var s Sessions
	start := time.Now()
	token := s.add("AKIA", "secret", start)
	for age, want := range map[time.Duration]bool{sessionLifetime - time.Second: true, sessionLifetime: false} {
		if _, got := s.get(token, start.Add(age)); got != want {
			t.Errorf("after %v, the session is valid: %t", age, got)
		}
	}
}

func TestLoginsOfOneKeyDisplaceOnlyItsOldestSession(t *testing.T) {
	var s Sessions
	now := time.Now()
	other := s.add("AKIB", "secret", now)
	var tokens []string
	for range maxSessions + 1 {
		now = now.Add(time.Second)
		tokens = append(tokens, s.add("AKIA", "secret", now))
	}

	for token, want := range map[string]bool{other: true, tokens[0]: false, tokens[1]: true, tokens[maxSessions]: true} {
		if found, got := s.get(token, now); got != want {
			t.Errorf("the session of %q that ends at %v is valid: %t", found.accessKey, found.ends, got)
		}
	}
}
