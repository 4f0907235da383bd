package console

import (
	"context"
	"html/template"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/host"
	"sqsd/node/queue"
	nodesettings "sqsd/node/settings"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

const adminOnlyText = "Only administrators can manage the cluster. Give the user the policy admin, with sqsd user policy, " +
	"or add \"policy = admin\" to its profile in the credentials file."

// Config configures a console. All fields are required.
type Config struct {
	admin.Node
	Catalog  Catalog
	Status   func(context.Context) (admin.Status, error) // returns the cluster status; not used in test mode
	Access   func(*http.Request) *wire.Access            // what policies know about a client; not used in test mode
	Rights   Rights                                      // the upper limit for every caller, from --console
	Sessions *Sessions
	Logger   *slog.Logger
}

// Catalog serves the queries that span all queues or topics. On a regular node it is a *gather.Gatherer.
type Catalog interface {
	admin.Catalog
	Totals(ctx context.Context) ([]host.Total, error)
	MoveTasks(ctx context.Context) ([]wire.MoveTaskResult, error)
	LeaderTopics(ctx context.Context) ([]queue.TopicStatus, error)
}

// Console is the HTTP handler of the web console.
type Console struct {
	cfg         Config
	templates   map[string]*template.Template
	logins      *logins
	watch       *watch
	statusCache *statusCache
	removals    sync.Map // node ID to progress text, for removals started in this console
	submissions recent[func() page]
	reports     recent[report]
	undeletes   recent[*atomic.Pointer[undeleteRun]]
	pages       admin.Slots
	scans       admin.Slots
	restores    admin.Slots
	http        http.Handler
}

// These limit concurrent requests. A preview or a search scans a whole queue, so scans must leave slots for other pages.
const maxPages, maxScans = 8, 2

// New returns a console that serves the paths under /console/.
func New(cfg Config) *Console {
	now := func() time.Time { return cfg.Users.Now() }
	c := &Console{cfg: cfg, logins: &logins{cfg.Sessions, now, cfg.Users.Lookup, cookieName(cfg.ID)}, watch: newWatch(cfg.Catalog),
		statusCache: &statusCache{status: cfg.Status}, pages: make(admin.Slots, maxPages), scans: make(admin.Slots, maxScans),
		restores: make(admin.Slots, maxRestores)}

	mux := http.NewServeMux()
	mux.Handle("GET /console/static/", http.StripPrefix("/console/", http.FileServerFS(files)))
	mux.HandleFunc("GET /console/login", c.showLogin)
	mux.HandleFunc("POST /console/login", c.login)
	mux.HandleFunc("POST /console/logout", c.logout)

	for path, render := range map[string]func(*visit) page{
		"{$}": queues, "queue": onQueue("queue", showQueue), "message": onQueue("queue", showMessage),
		"settings": onQueue("settings", settings), "redrive": onQueue("redrive", redrive), "moves": moves,
		"topics": showTopics, "topic": onTopic("topic", showTopic), "subscription": onTopic("topic", showSubscription),
		"publish": onTopic("publish", publish), "clients": showClients, "newest": onQueue("queue", showNewest),
		"deleted": onKept(showDeleted), "deleted-message": onKept(showDeletedMessage),
		"undelete": onKept(undelete), "undeleted": onKept(showUndeleted),
	} {
		mux.Handle("/console/"+path, c.serve(ReadOnly, render))
	}
	for path, render := range map[string]func(*visit) page{
		"create": create, "send": onQueue("send", send), "remove": onQueue("remove", remove), "discard": onQueue("discard", discard),
		"pause": onQueue("pause", pauseQueue), "retry": onQueue("queue", retryNow),
		"create-topic": createTopic, "delete-topic": onTopic("delete", deleteTopic), "subscribe": onTopic("subscribe", subscribe),
	} {
		mux.Handle("/console/"+path, c.serve(ReadWrite, render))
	}

	c.http = mux
	c.templates = parseTemplates(c.timeFuncs())
	if cfg.Test != nil { // it has neither a cluster nor users
		mux.Handle("/console/timelines", c.serve(ReadOnly, showTimelines))
		return c
	}

	for path, render := range map[string]func(*visit) page{"cluster": showCluster, "recovery": showRecovery, "quotas": showQuotas} {
		mux.Handle("/console/"+path, c.serve(ReadOnly, render))
	}
	for path, render := range map[string]func(*visit) page{"leave": leave, "drain": drain, "users": showUsers, "quota": changeQuota} {
		mux.Handle("/console/"+path, c.serve(Admin, render))
	}
	return c
}

// Watch samples the queues and topics for the charts until ctx ends.
func (c *Console) Watch(ctx context.Context) { c.watch.run(ctx) }

// ServeHTTP implements [http.Handler].
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; "+
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	c.http.ServeHTTP(w, r)
}

// visit is a request together with its caller.
type visit struct {
	*http.Request
	*Console
	caller caller
	// unconfirmed is set if the caller is trusted by settings or a clock that the cluster has not confirmed. It then sees only status pages,
	// which the last survivor's operator needs for a recovery.
	unconfirmed         *wire.Error
	missingConfirmation *confirmation // what a destructive action lacks; see confirm.go
}

// statusPages are the only pages that an unconfirmed caller may read.
var statusPages = map[string]bool{"/console/": true, "/console/cluster": true, "/console/recovery": true}

// serve returns a handler that renders a page if the caller has the needed rights.
func (c *Console) serve(needed Rights, render func(*visit) page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		unconfirmed := c.checkConfirmed(r)
		v := &visit{Request: r, Console: c, caller: c.caller(r), unconfirmed: unconfirmed}
		if unconfirmed != nil && (r.Method == http.MethodPost || !statusPages[r.URL.Path]) {
			c.write(w, v, v.unavailable(unconfirmed))
			return
		}

		if needed == Admin {
			if err := c.cfg.Users.Confirm(r.Context(), v.caller.Identity); err != nil {
				c.write(w, v, v.unavailable(err))
				return
			}
			v.caller = c.caller(r) // authenticate again, against the current users
		}

		switch {
		case v.caller.Rights >= needed:
		case v.caller.Rights >= ReadWrite:
			c.write(w, v, failed(http.StatusForbidden, adminOnlyText))
			return
		case v.caller.Rights >= ReadOnly:
			c.write(w, v, failed(http.StatusForbidden, readOnlyText))
			return
		case !c.cfg.Unsigned() && r.Method == http.MethodPost: // after a redirect, the browser could not submit the form again
			c.write(w, v, page{template: "logged-out", title: "Not logged in", status: http.StatusForbidden})
			return
		case !c.cfg.Unsigned():
			redirect(w, loginAddress(strings.TrimPrefix(r.URL.RequestURI(), "/console/")))
			return
		default:
			c.write(w, v, page{template: "denied", title: "Remote access denied", data: c.cfg.OpenAccess, status: http.StatusForbidden})
			return
		}

		if err := c.pages.Acquire(r.Context()); err != nil {
			c.write(w, v, v.unavailable(err))
			return
		}
		defer c.pages.Release()
		w = c.pages.Evictable(w)

		if !parseForm(w, r) {
			c.write(w, v, failed(http.StatusBadRequest, "The form could not be parsed. It may exceed the maximum message size."))
			return
		}

		p := v.submit(render)
		if p.next != "" {
			redirect(w, p.next)
			return
		}
		c.write(w, v, p)
	})
}

// unavailable returns the page for a request that the node cannot start to serve now. The browser still has the input of a form.
func (v *visit) unavailable(err *wire.Error) page {
	p := failed(err.Code.Status(), err.Text)
	if v.Method == http.MethodPost {
		p.notice = "Nothing was changed. Reload this page to submit your input again."
	}
	return p
}

// checkConfirmed returns an error while the node cannot tell valid keys from revoked and expired ones.
func (c *Console) checkConfirmed(r *http.Request) *wire.Error {
	switch {
	case c.cfg.Test != nil:
		return nil
	case c.cfg.Unsigned() && !c.cfg.Settings.View().Confirmed:
		return nodesettings.Unavailable(nodesettings.ErrUnconfirmed)
	}

	ctx, cancel := context.WithTimeout(r.Context(), leaderTimeout)
	defer cancel()
	if err := c.cfg.AwaitConfirmed(ctx); err != nil {
		return err
	}
	return c.cfg.Settings.AwaitCurrent(ctx, c.caller(r).Identity)
}

// redirect redirects to another page of the console. Unlike http.Redirect, it keeps the URL relative.
func redirect(w http.ResponseWriter, address string) {
	w.Header().Set("Location", address)
	w.WriteHeader(http.StatusSeeOther)
}

const readOnlyText = "This console is read-only."

// do authorizes and executes an API request for the caller. Every operation of the console goes through it.
func (v *visit) do(req wire.Request) (wire.Response, *wire.Error) {
	if v.unconfirmed != nil {
		return nil, v.unconfirmed
	}
	if !v.caller.may(req) {
		return nil, wire.Errorf(wire.AccessDenied, readOnlyText)
	}

	*req.By() = v.caller.Caller
	if _, sends := req.(*wire.SendMessageRequest); sends && v.caller.Identity != "" {
		req.By().UserID = v.caller.Name
	}
	if v.caller.Access != nil {
		by := *v.caller.Access
		req.By().Access = &by
	}
	if err := wire.Validate(req); err != nil {
		return nil, err
	}

	if queue.IsRead(req) {
		return v.doRead(req)
	}
	if err := v.confirmRequest(req); err != nil {
		return nil, err
	}

	defer v.watch.changed()
	resp, err := v.cfg.Authorizer.Do(v.Context(), req)
	v.cfg.Audit.Request(v.Request, httpapi.ObserveRequest(req, err))
	return resp, err
}

// exists reports whether a queue or topic is known to exist, given a request that reads it. The caller need not have the permission to
// read it, so only a successful change may reveal the result.
func (v *visit) exists(read wire.Request) bool {
	if wire.Validate(read) != nil {
		return false
	}
	_, err := v.doRead(read)
	return err == nil
}

// leaderTimeout is how long a page waits for a shard that has no leader.
const leaderTimeout = 2 * time.Second

func (v *visit) doRead(req wire.Request) (wire.Response, *wire.Error) {
	ctx, cancel := context.WithTimeout(v.Context(), leaderTimeout)
	defer cancel()
	resp, err := v.cfg.Authorizer.Do(ctx, req)
	if _, peeks := req.(*wire.PeekRequest); peeks && err == nil {
		v.cfg.Audit.Request(v.Request, httpapi.ObserveRequest(req, nil))
	}
	return resp, explainTimeout(ctx, err)
}

// explainTimeout replaces a backend error with a readable message if the request timed out.
func explainTimeout(ctx context.Context, err *wire.Error) *wire.Error {
	if err != nil && ctx.Err() != nil {
		return wire.ReasonConsoleTimeout.Err()
	}
	return err
}
