package audit

import (
	"cmp"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Log is the audit log. It is safe for concurrent use.
type Log struct {
	// UnenforcedRequests and UnenforcedCopies count the denials that had no effect because policies are not enforced.
	UnenforcedRequests, UnenforcedCopies atomic.Uint64

	// CallerName names the holder of an access key, or returns "". It may be nil, and must be set before the first request.
	CallerName func(accessKey string) string

	logger   *slog.Logger
	mu       sync.Mutex        // never held while logging, because event loops take it
	denied   map[route]*int    // denied copies since the route's last line
	rejected map[rejection]int // rejected requests that are not logged yet
	peeks    map[peek]bool     // those of the last peekInterval
}

// rejection groups rejected requests for rate limiting: by error code, and for denied requests also by caller and action.
type rejection struct {
	why            wire.Code
	caller, action string
}

// New returns an audit log that writes to logger.
func New(logger *slog.Logger) *Log {
	return &Log{logger: logger, denied: map[route]*int{}, rejected: map[rejection]int{}, peeks: map[peek]bool{}}
}

// Request records an API request.
func (l *Log) Request(r *http.Request, a *httpapi.Observed) {
	line := []any{"outcome", a.Outcome(), "caller", cmp.Or(a.Caller, "anonymous"), "remote", r.RemoteAddr, "request", a.RequestID}
	if a.Action == "" {
		l.reject(rejection{why: a.Err.Code}, line)
		return
	}
	if a.Action == wire.AssumeRoleWithWebIdentity {
		l.exchange(a, append(line, "action", a.Action, "role", a.Role))
		return
	}

	line = append(line, "action", a.Action, resource(a), "changes", a.Changes)
	if a.Messages > 0 {
		line = append(line, "messages", a.Messages)
	}
	if a.Err != nil && a.Err.Code == wire.AccessDenied {
		l.reject(rejection{wire.AccessDenied, a.Caller, a.Action}, l.withUser(a, append(line, "reason", a.Err.Text)))
		return
	}
	isPeek := a.Action == "Peek" || a.Action == "PeekDeleted"
	if !isPeek || a.Err != nil || l.beginsPeeking(r, a) {
		l.logger.Info("audit", l.withUser(a, line)...)
	}
}

// exchange records an attempt to assume a role. Anybody can make one, so rejections are grouped only by their code.
func (l *Log) exchange(a *httpapi.Observed, line []any) {
	if a.Err != nil {
		l.reject(rejection{why: a.Err.Code, action: a.Action}, append(line, "reason", a.Err.Text))
		return
	}
	l.logger.Info("audit", append(line, "subject", a.Subject)...)
}

// withUser adds the user to the line of an authenticated request. It follows the older fields, which scripts may match as a sequence.
func (l *Log) withUser(a *httpapi.Observed, line []any) []any {
	if l.CallerName == nil || a.Caller == Operator {
		return line
	}
	if name := l.CallerName(a.Caller); name != "" {
		line = append(line, "user", name)
	}
	if a.Subject != "" {
		line = append(line, "subject", a.Subject)
	}
	return line
}

// peek groups the requests of a search, of a command that follows a queue, or of a console page that refreshes itself.
type peek struct {
	caller, action, queue string
	from                  netip.Addr
}

const peekInterval = time.Minute

// beginsPeeking reports whether a peek is the first of its group for a peekInterval.
func (l *Log) beginsPeeking(r *http.Request, a *httpapi.Observed) bool {
	group := peek{strings.Clone(a.Caller), strings.Clone(a.Action), strings.Clone(a.Queue), httpapi.NewAccess(r).Address}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.peeks[group] {
		return false
	}

	l.peeks[group] = true
	time.AfterFunc(peekInterval, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.peeks, group)
	})
	return true
}

func resource(a *httpapi.Observed) slog.Attr {
	switch {
	case a.Subscriber != "":
		return slog.Group("", "topic", a.Topic, "queue", a.Subscriber)
	case a.Topic != "":
		return slog.String("topic", a.Topic)
	}
	return slog.String("queue", a.Queue)
}

// wouldBeDenied is the outcome of a denial that is not enforced.
const wouldBeDenied = "WouldBeDenied"

// Unenforced records a request that policies deny but that was executed because they are not enforced.
func (l *Log) Unenforced(remote netip.Addr, a *httpapi.Observed) {
	l.UnenforcedRequests.Add(1)
	l.reject(rejection{wire.AccessDenied, a.Caller, a.Action}, l.withUser(a, []any{"outcome", wouldBeDenied, "caller", a.Caller,
		"remote", remote, "action", a.Action, resource(a), "reason", a.Err.Text}))
}

// Operator is the caller of requests that need no credentials because of where they come from, such as the admin socket.
const Operator = "operator"

// Operator records an operator action and its outcome. Any details are pairs of keys and values.
func (l *Log) Operator(r *http.Request, action string, err error, details ...any) {
	outcome := "OK"
	if err != nil {
		outcome = err.Error()
	}
	l.logger.Info("audit", append([]any{"outcome", outcome, "caller", Operator, "remote", r.RemoteAddr, "action", action}, details...)...)
}

// rejectionInterval is the minimum interval between two lines for one group of rejections, so that a client cannot flood the log.
const rejectionInterval = time.Second

// reject counts a rejected request. The first one of a group is logged after a delay, with the count so far.
func (l *Log) reject(why rejection, line []any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rejected[why]++
	if l.rejected[why] > 1 {
		return
	}

	time.AfterFunc(rejectionInterval, func() {
		l.mu.Lock()
		count := l.rejected[why]
		delete(l.rejected, why)
		l.mu.Unlock()
		l.logger.Info("audit", append(line, "callers", count)...)
	})
}
