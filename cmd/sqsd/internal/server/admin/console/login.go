package console

import (
	"context"
	"crypto/subtle"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// logins ties a node's sessions to cookies and access keys. Changing or removing an access key ends its sessions.
type logins struct {
	*Sessions
	now    func() time.Time
	keys   keys
	cookie string // the cookie's name
}

// keys looks up the credentials of an access key; see sigv4.Config.
type keys func(ctx context.Context, accessKey string) (sigv4.Credential, *wire.Error)

// cookieName differs between nodes, because a browser shares its cookies between the ports of a host, and the nodes behind a load balancer.
func cookieName(id topology.NodeID) string { return fmt.Sprintf("sqsd-console-%d", id) }

// lookup returns the credentials of an access key that may log in now. Keys with a session token may not.
func (l *logins) lookup(ctx context.Context, accessKey string) (credential sigv4.Credential, ok bool) {
	credential, err := l.keys(ctx, accessKey)
	return credential, err == nil && credential.Secret != "" && credential.SessionToken == "" && !credential.Expired(l.now())
}

// start starts a session if the secret is correct.
func (l *logins) start(w http.ResponseWriter, r *http.Request, accessKey, secret string) bool {
	right, ok := l.lookup(r.Context(), accessKey)
	if !ok || subtle.ConstantTimeCompare([]byte(right.Secret), []byte(secret)) == 0 {
		return false
	}

	right.MarkUsed()
	l.endPresented(r) // the browser forgets that cookie, so no logout could end its session
	setCookie(w, r, l.cookie, l.add(accessKey, right.Secret, l.now()), int(sessionLifetime.Seconds()))
	return true
}

// endPresented ends the session that a request has on this node, if any.
func (l *logins) endPresented(r *http.Request) {
	if cookie, err := r.Cookie(l.cookie); err == nil {
		l.end(sessionID(cookie.Value))
	}
}

// setCookie writes a cookie without a path, so the browser defaults to the console's, wherever a proxy mounts it.
func setCookie(w http.ResponseWriter, r *http.Request, name, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: name, Value: value, MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https",
	})
}

// find returns the access key of a request's session.
func (l *logins) find(r *http.Request) (accessKey string, ok bool) {
	cookie, err := r.Cookie(l.cookie)
	if err != nil {
		return "", false
	}
	s, ok := l.get(cookie.Value, l.now())
	if !ok {
		return "", false
	}

	credential, ok := l.lookup(r.Context(), s.accessKey)
	if !ok || credential.Secret != s.secret {
		return "", false
	}
	credential.MarkUsed()
	return s.accessKey, true
}

// showLogin shows the login form.
func (c *Console) showLogin(w http.ResponseWriter, r *http.Request) { c.renderLogin(w, r, "", "") }

// loginPage asks for an access key and its secret.
type loginPage struct {
	Key     string // the access key of the failed attempt
	NoUsers bool   // no user has a key yet
	Next    string // the page that the login leads on to
}

// loginAddress returns the URL of the login page that leads on to another page.
func loginAddress(next string) string {
	if next == "" {
		return "login"
	}
	return "login?next=" + url.QueryEscape(next)
}

// pageAddress matches the relative URL of a page of the console.
var pageAddress = regexp.MustCompile(`^[a-z-]*(\?[[:graph:]]*)?$`)

// nextPage returns the page that a login leads on to, or "". Anybody can write the link, so it must stay within the console.
func nextPage(r *http.Request) string {
	if next := r.URL.Query().Get("next"); pageAddress.MatchString(next) {
		return next
	}
	return ""
}

func (c *Console) renderLogin(w http.ResponseWriter, r *http.Request, key, problem string) {
	if c.cfg.Unsigned() {
		redirect(w, "./")
		return
	}
	form := loginPage{key, c.cfg.Users.IsEmpty(), nextPage(r)}
	p := page{template: "login", title: "Log in", problem: problem, data: form}
	if problem != "" {
		p.status = http.StatusForbidden
	}
	c.write(w, &visit{Request: r, Console: c}, p)
}

// maxLoginBytes limits the body of a login request, which is unauthenticated.
const maxLoginBytes = 4 << 10

func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxLoginBytes)
	key, secret := strings.TrimSpace(r.FormValue("key")), strings.TrimSpace(r.FormValue("secret")) // they are usually pasted
	if !c.cfg.Unsigned() && c.logins.start(w, r, key, secret) {
		redirect(w, "./"+nextPage(r))
		return
	}

	denied := wire.Errorf(wire.UnrecognizedClient,
		"Invalid access key ID or secret. Expired keys and keys with a session token cannot log in.")
	c.cfg.Audit.Request(r, &httpapi.Observed{Caller: key, Err: denied})
	c.renderLogin(w, r, key, denied.Text)
}

// logout ends all sessions of a browser. Behind a load balancer, it may have logged in to several nodes.
func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	c.logins.endPresented(r)
	setCookie(w, r, c.logins.cookie, "", -1)

	if silent := c.endElsewhere(w, r); len(silent) > 0 {
		c.write(w, &visit{Request: r, Console: c}, failed(http.StatusServiceUnavailable, fmt.Sprintf(
			"This browser is logged out, but %s did not confirm the end of its session there. "+
				"If your cookies may have been copied, revoke your access key.", doctor.Named("node", silent))))
		return
	}
	redirect(w, "login")
}

// endElsewhere ends the sessions that a request has on other nodes. It returns the nodes that have not confirmed that.
func (c *Console) endElsewhere(w http.ResponseWriter, r *http.Request) (silent []topology.NodeID) {
	if c.cfg.Test != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), leaderTimeout) // the user may close the page at once
	defer cancel()

	var mu sync.Mutex
	var asking sync.WaitGroup
	for id := range c.cfg.Peers.Known() {
		cookie, err := r.Cookie(cookieName(id))
		if err != nil || id == c.cfg.ID {
			continue
		}

		setCookie(w, r, cookie.Name, "", -1)
		asking.Go(func() {
			response, err := c.cfg.Transport.Ask(ctx, id, []byte(endRequest+sessionID(cookie.Value)))
			if err != nil || string(response) != endResponse {
				mu.Lock()
				defer mu.Unlock()
				silent = append(silent, id)
			}
		})
	}

	asking.Wait()
	slices.Sort(silent)
	return silent
}
