package console

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Config is what a console is told.
type Config struct {
	admin.Node
	Status func(context.Context) (admin.Status, error) // of the cluster
	Rights Rights                                      // of those who may come in
	Logger *slog.Logger
}

// Console answers browsers.
type Console struct {
	cfg      Config
	sessions *sessions
	watch    *watch
	checkup  *checkup
	removals sync.Map // of nodes that are being removed from here, each with a text: how that goes on
	http     http.Handler
}

// maxFormBytes bounds what is sent by a form: the largest message, in which each byte may be written as three.
const maxFormBytes = 4 * wire.MaxMessageBytes

// New makes a console, which serves the paths at and below /console/.
func New(cfg Config) *Console {
	c := &Console{cfg: cfg, sessions: newSessions(cfg.ID, cfg.Users.Lookup), watch: &watch{survey: cfg.Survey},
		checkup: &checkup{status: cfg.Status}}
	mux := http.NewServeMux()
	mux.Handle("GET /console/static/", http.StripPrefix("/console/", http.FileServerFS(files)))
	mux.HandleFunc("GET /console/login", c.showLogin)
	mux.HandleFunc("POST /console/login", c.login)
	mux.HandleFunc("POST /console/logout", c.logout)
	for path, answer := range map[string]func(*visit) page{
		"{$}": queues, "queue": showQueue, "message": showMessage, "settings": settings, "redrive": redrive, "moves": moves,
		"cluster": showCluster,
	} {
		mux.Handle("/console/"+path, c.serve(Look, answer))
	}
	for path, answer := range map[string]func(*visit) page{"create": create, "send": send, "remove": remove} {
		mux.Handle("/console/"+path, c.serve(Change, answer))
	}
	for path, answer := range map[string]func(*visit) page{"leave": leave, "drain": drain, "users": showUsers} {
		mux.Handle("/console/"+path, c.serve(Own, answer))
	}
	c.http = mux
	return c
}

// Watch follows what queues hold, for the trends, until ctx ends.
func (c *Console) Watch(ctx context.Context) { c.watch.run(ctx) }

// ServeHTTP answers a request.
func (c *Console) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; "+
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "same-origin")
	c.http.ServeHTTP(w, r)
}

// visit is a request of somebody who may look.
type visit struct {
	*http.Request
	*Console
	caller caller
}

// serve answers a request with a page, if the caller has the right to see it.
func (c *Console) serve(needed Rights, answer func(*visit) page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := &visit{r, c, c.caller(r)}
		if needed == Own {
			if err := c.cfg.Users.Confirm(r.Context(), v.caller.Identity); err != nil {
				c.write(w, v, failed(err.Code.Status(), err.Text))
				return
			}
			v.caller = c.caller(r) // by the users as they are now
		}
		switch {
		case v.caller.Rights >= needed:
		case v.caller.Rights >= Change:
			c.write(w, v, failed(http.StatusForbidden, "Only administrators (users that no policy restricts) can manage the cluster."))
			return
		case v.caller.Rights >= Look:
			c.write(w, v, failed(http.StatusForbidden, forLooking))
			return
		case !c.cfg.Unsigned:
			goTo(w, "login")
			return
		default:
			c.write(w, v, page{template: "stranger", title: "Remote access denied", status: http.StatusForbidden})
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
		if err := r.ParseForm(); err != nil {
			c.write(w, v, failed(http.StatusBadRequest, "The form could not be parsed. It may exceed the maximum message size."))
			return
		}
		p := answer(v)
		if p.next != "" {
			goTo(w, p.next)
			return
		}
		c.write(w, v, p)
	})
}

// goTo sends a browser to another page of the console. The address is relative, unlike those of http.Redirect.
func goTo(w http.ResponseWriter, address string) {
	w.Header().Set("Location", address)
	w.WriteHeader(http.StatusSeeOther)
}

const forLooking = "This console is read-only."

// do has a request carried out if its caller may make it. All that the console asks and changes goes through here.
func (v *visit) do(req wire.Request) (wire.Response, *wire.Error) {
	if !v.caller.may(req) {
		return nil, wire.Errorf(wire.AccessDenied, forLooking)
	}
	*req.By() = v.caller.Caller
	if v.caller.Access != nil {
		by := *v.caller.Access
		req.By().Access = &by
	}
	if err := wire.Validate(req); err != nil {
		return nil, err
	}
	if queue.Reads(req) {
		return v.look(req)
	}
	defer v.watch.changed()
	resp, err := v.cfg.Gate.Do(v.Context(), req)
	v.cfg.Audit.Call(v.Request, wire.ObserveRequest(req, err))
	return resp, err
}

// lookTime is how long a page waits for a shard without leader.
const lookTime = 2 * time.Second

func (v *visit) look(req wire.Request) (wire.Response, *wire.Error) {
	ctx, cancel := context.WithTimeout(v.Context(), lookTime)
	defer cancel()
	resp, err := v.cfg.Gate.Do(ctx, req)
	return resp, inTime(ctx, err)
}

// inTime is an error of the backend in words for people if it took too long.
func inTime(ctx context.Context, err *wire.Error) *wire.Error {
	if err != nil && ctx.Err() != nil {
		return wire.Errorf(wire.ServiceUnavailable, "This queue's shard currently has no leader.")
	}
	return err
}
