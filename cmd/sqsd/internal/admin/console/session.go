package console

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"sqsd/node"
	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// sessionLifetime is how long a login lasts.
const sessionLifetime = 12 * time.Hour

// sessions manages logins without server-side state. A cookie holds the access key and an expiry. It is signed with a per-process key and
// with the secret key, so changing or removing an access key ends its sessions.
type sessions struct {
	now    func() time.Time
	keys   keys
	cookie string // the cookie's name. Browsers share cookies between the ports of a host, so each node needs its own
	signer [sha256.Size]byte
}

// keys looks up the credentials of an access key; see sigv4.Config.
type keys func(ctx context.Context, accessKey string) (sigv4.Credential, *wire.Error)

func newSessions(id node.NodeID, keys keys, now func() time.Time) *sessions {
	s := &sessions{keys: keys, now: now, cookie: fmt.Sprintf("sqsd-console-%d", id)}
	rand.Read(s.signer[:])
	return s
}

// lookup returns the credentials of an access key that may log in now. Keys with a session token may not.
func (s *sessions) lookup(ctx context.Context, accessKey string) (credential sigv4.Credential, ok bool) {
	credential, err := s.keys(ctx, accessKey)
	return credential, err == nil && credential.Secret != "" && credential.SessionToken == "" && !credential.Expired(s.now())
}

// start starts a session if the secret is correct.
func (s *sessions) start(w http.ResponseWriter, r *http.Request, accessKey, secret string) bool {
	right, ok := s.lookup(r.Context(), accessKey)
	if !ok || subtle.ConstantTimeCompare([]byte(right.Secret), []byte(secret)) == 0 {
		return false
	}

	right.MarkUsed()
	end := s.now().Add(sessionLifetime)
	until := strconv.FormatInt(end.Unix(), 10)
	s.set(w, r, until+"."+s.sign(until, accessKey, right.Secret)+"."+accessKey, int(sessionLifetime.Seconds()))
	return true
}

// end logs the user out.
func (s *sessions) end(w http.ResponseWriter, r *http.Request) { s.set(w, r, "", -1) }

// set writes the cookie without a path, so the browser defaults to the console's, wherever a proxy mounts it.
func (s *sessions) set(w http.ResponseWriter, r *http.Request, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: s.cookie, Value: value, MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https",
	})
}

// find returns the access key of a request's session.
func (s *sessions) find(r *http.Request) (accessKey string, ok bool) {
	cookie, err := r.Cookie(s.cookie)
	if err != nil {
		return "", false
	}

	part := strings.SplitN(cookie.Value, ".", 3)
	if len(part) != 3 {
		return "", false
	}

	until, err := strconv.ParseInt(part[0], 10, 64)
	credential, known := s.lookup(r.Context(), part[2])
	if err != nil || !known || s.now().Unix() >= until || !hmac.Equal([]byte(part[1]), []byte(s.sign(part[0], part[2], credential.Secret))) {
		return part[2], false
	}
	credential.MarkUsed()
	return part[2], true
}

func (s *sessions) sign(until, accessKey, secret string) string {
	mac := hmac.New(sha256.New, s.signer[:])
	fmt.Fprintf(mac, "%s\n%s\n%s", until, accessKey, secret)
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// showLogin shows the login form.
func (c *Console) showLogin(w http.ResponseWriter, r *http.Request) { c.renderLogin(w, r, "", "") }

// loginPage asks for an access key and its secret.
type loginPage struct {
	Key     string // the access key of the failed attempt
	NoUsers bool   // no user has a key yet
}

func (c *Console) renderLogin(w http.ResponseWriter, r *http.Request, key, problem string) {
	if c.cfg.Unsigned() {
		redirect(w, "./")
		return
	}
	p := page{template: "login", title: "Log in", problem: problem, data: loginPage{key, c.cfg.Users.IsEmpty()}}
	if problem != "" {
		p.status = http.StatusForbidden
	}
	c.write(w, &visit{Request: r, Console: c}, p)
}

// maxLoginBytes limits the body of a login request, which is unauthenticated.
const maxLoginBytes = 4 << 10

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	if !c.cfg.Unsigned() && c.sessions.start(w, r, r.FormValue("key"), r.FormValue("secret")) {
		redirect(w, "./")
		return
	}

	denied := wire.Errorf(wire.UnrecognizedClient,
		"Invalid access key ID or secret. Expired keys and keys with a session token cannot log in.")
	c.cfg.Audit.Request(r, &httpapi.Observed{Caller: r.FormValue("key"), Err: denied})
	c.renderLogin(w, r, r.FormValue("key"), denied.Text)
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	c.sessions.end(w, r)
	redirect(w, "login")
}
