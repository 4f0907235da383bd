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
	s := newSessions(1, func(_ context.Context, accessKey string) (credential sigv4.Credential, _ *wire.Error) {
		if accessKey == "AKIA" {
			credential.Secret = "secret"
		}
		return credential, nil
	}, time.Now)
	w := httptest.NewRecorder()
	if !s.start(w, httptest.NewRequest(http.MethodPost, "/", nil), "AKIA", "secret") {
		f.Fatal("the right secret is refused")
	}
	good := w.Result().Cookies()[0].Value
	f.Add(good)
	f.Add(strings.Replace(good, "AKIA", "AKIB", 1))
	f.Add("9999999999..AKIA")
	f.Add("..")
	f.Fuzz(func(t *testing.T, value string) {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("Cookie", s.cookie+"="+value)
		sent, err := r.Cookie(s.cookie)
		if key, ok := s.find(r); ok != (err == nil && sent.Value == good) || (ok && key != "AKIA") {
			t.Errorf("%q is a login of %q: %v", value, key, ok)
		}
	})
}
