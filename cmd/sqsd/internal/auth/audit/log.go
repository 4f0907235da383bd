package audit

import (
	"cmp"
	"log/slog"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"sqsd/wire"
)

// Log is the audit log. It may be used from many goroutines.
type Log struct {
	logger  *slog.Logger
	mu      sync.Mutex
	refused map[refusal]int // calls that the log does not have yet
}

// refusal is why a call was refused. Of those that policies deny, each caller and action has its own.
type refusal struct {
	why            wire.Code
	caller, action string
}

// New makes a log that writes to the server's.
func New(logger *slog.Logger) *Log { return &Log{logger: logger, refused: map[refusal]int{}} }

// Call notes a client's call.
func (l *Log) Call(r *http.Request, a *wire.Observed) {
	line := []any{"outcome", a.Outcome(), "caller", cmp.Or(a.Caller, "anonymous"), "remote", r.RemoteAddr, "request", a.RequestID}
	if a.Action == "" {
		l.refuse(refusal{why: a.Refused.Code}, line)
		return
	}
	line = append(line, "action", a.Action, "queue", a.Queue, "changes", a.Changes)
	if a.Refused != nil && a.Refused.Code == wire.AccessDenied {
		l.refuse(refusal{wire.AccessDenied, a.Caller, a.Action}, append(line, "reason", a.Refused.Text))
		return
	}
	l.logger.Info("audit", line...)
}

// Unenforced notes a call that policies deny, and that was carried out all the same, because they are not enforced.
func (l *Log) Unenforced(remote netip.Addr, a *wire.Observed) {
	l.refuse(refusal{wire.AccessDenied, a.Caller, a.Action}, []any{"outcome", "WouldBeDenied", "caller", a.Caller, "remote", remote,
		"action", a.Action, "queue", a.Queue, "reason", a.Refused.Text})
}

// Operator notes what an operator has done, or why it failed.
func (l *Log) Operator(r *http.Request, action string, err error) {
	outcome := "OK"
	if err != nil {
		outcome = err.Error()
	}
	l.logger.Info("audit", "outcome", outcome, "caller", "operator", "remote", r.RemoteAddr, "action", action)
}

// refusedEvery is the least time between two lines on calls that were refused for the same reason, so that nobody can fill the log.
const refusedEvery = time.Second

// refuse counts a call that was refused. The first one for a reason gets a line, a moment later, with the number of all until then.
func (l *Log) refuse(why refusal, line []any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refused[why]++
	if l.refused[why] > 1 {
		return
	}
	time.AfterFunc(refusedEvery, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.logger.Info("audit", append(line, "callers", l.refused[why])...)
		delete(l.refused, why)
	})
}
