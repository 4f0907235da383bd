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

// sessionTime is how long a login lasts.
const sessionTime = 12 * time.Hour

// sessions are the logins of people. Nothing is kept of them: a cookie says who it is and until when, signed with a key that lasts as
// long as the process, and with the secret, so that a key pair which is changed or removed ends its sessions.
type sessions struct {
	now    func() time.Time
	keys   keys
	cookie string // its name. Nodes on one machine share their cookies, so each needs its own
	signer [sha256.Size]byte
}

// keys looks up the credentials of an access key; see sigv4.Config.
type keys func(ctx context.Context, accessKey string) (sigv4.Credential, *wire.Error)

func newSessions(id node.NodeID, keys keys, now func() time.Time) *sessions {
	s := &sessions{keys: keys, now: now, cookie: fmt.Sprintf("sqsd-console-%d", id)}
	rand.Read(s.signer[:])
	return s
}

// lookup finds a key pair that can log in now. One with a session token cannot.
func (s *sessions) lookup(ctx context.Context, accessKey string) (pair sigv4.Credential, ok bool) {
	pair, err := s.keys(ctx, accessKey)
	return pair, err == nil && pair.Secret != "" && pair.SessionToken == "" && !pair.Expired(s.now())
}

// start logs somebody in who knows the secret.
func (s *sessions) start(w http.ResponseWriter, r *http.Request, accessKey, secret string) bool {
	right, ok := s.lookup(r.Context(), accessKey)
	if !ok || subtle.ConstantTimeCompare([]byte(right.Secret), []byte(secret)) == 0 {
		return false
	}
	right.MarkUsed()
	end := s.now().Add(sessionTime)
	until := strconv.FormatInt(end.Unix(), 10)
	s.set(w, r, until+"."+s.sign(until, accessKey, right.Secret)+"."+accessKey, int(sessionTime.Seconds()))
	return true
}

// end logs somebody out.
func (s *sessions) end(w http.ResponseWriter, r *http.Request) { s.set(w, r, "", -1) }

// set leaves the path to the browser, which takes that of the console, wherever a proxy has put it.
func (s *sessions) set(w http.ResponseWriter, r *http.Request, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: s.cookie, Value: value, MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https",
	})
}

// find is the access key of whoever has sent a request.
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
	pair, known := s.lookup(r.Context(), part[2])
	if err != nil || !known || s.now().Unix() >= until || !hmac.Equal([]byte(part[1]), []byte(s.sign(part[0], part[2], pair.Secret))) {
		return part[2], false
	}
	pair.MarkUsed()
	return part[2], true
}

func (s *sessions) sign(until, accessKey, secret string) string {
	mac := hmac.New(sha256.New, s.signer[:])
	fmt.Fprintf(mac, "%s\n%s\n%s", until, accessKey, secret)
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// showLogin asks who it is.
func (c *Console) showLogin(w http.ResponseWriter, r *http.Request) { c.askForKeys(w, r, "", "") }

// loginPage asks for a key pair.
type loginPage struct {
	Key     string // that was tried
	NoUsers bool   // has one yet
}

func (c *Console) askForKeys(w http.ResponseWriter, r *http.Request, key, problem string) {
	if c.cfg.Unsigned() {
		goTo(w, "./")
		return
	}
	p := page{template: "login", title: "Log in", problem: problem, data: loginPage{key, c.cfg.Users.IsEmpty()}}
	if problem != "" {
		p.status = http.StatusForbidden
	}
	c.write(w, &visit{Request: r, Console: c}, p)
}

// maxLoginBytes bounds what is read of somebody who may be anybody.
const maxLoginBytes = 4 << 10

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	if !c.cfg.Unsigned() && c.sessions.start(w, r, r.FormValue("key"), r.FormValue("secret")) {
		goTo(w, "./")
		return
	}
	denied := wire.Errorf(wire.UnrecognizedClient,
		"Invalid access key ID or secret. Expired keys and keys with a session token cannot log in.")
	c.cfg.Audit.Request(r, &httpapi.Observed{Caller: r.FormValue("key"), Err: denied})
	c.askForKeys(w, r, r.FormValue("key"), denied.Text)
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	c.sessions.end(w, r)
	goTo(w, "login")
}
