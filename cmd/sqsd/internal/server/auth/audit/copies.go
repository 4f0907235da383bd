package audit

import (
	"strings"
	"time"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

// route groups denied copies for rate limiting.
type route struct{ topic, queue string }

// A publisher never learns of a denied copy, so denials continue until an operator acts, possibly for thousands of subscriptions.
const (
	routeInterval = time.Minute // between two lines for one route
	maxRoutes     = 100         // any further routes share one line
)

// DeniedCopy records a topic's copy that a queue's policy denies. It does not block, and calls reason only for a route's first denial.
func (l *Log) DeniedCopy(topic, queue string, isEnforced bool, reason func() string) {
	outcome := wire.AccessDenied.Query()
	if !isEnforced {
		outcome = wouldBeDenied
		l.UnenforcedCopies.Add(1)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	r := route{topic, queue}
	if l.denied[r] == nil && len(l.denied) >= maxRoutes {
		r = route{"*", "*"}
		reason = func() string { return "further queues deny their topics: run sqsd doctor" }
	}
	if count := l.denied[r]; count != nil {
		*count++
		return
	}

	r = route{strings.Clone(r.topic), strings.Clone(r.queue)} // the names may share memory with messages
	l.denied[r] = new(1)
	l.logRouteAfter(rejectionInterval, r,
		[]any{"outcome", outcome, "caller", iam.TopicService, "action", "SendMessage", "topic", r.topic, "queue", r.queue, "reason", reason()})
}

// logRouteAfter logs a route's denials after a delay, and then periodically until an interval has none.
func (l *Log) logRouteAfter(delay time.Duration, r route, line []any) {
	time.AfterFunc(delay, func() {
		l.mu.Lock()
		count := *l.denied[r]
		*l.denied[r] = 0
		if count == 0 {
			delete(l.denied, r)
		}
		l.mu.Unlock()

		if count > 0 {
			l.logger.Info("audit", append(line, "callers", count)...)
			l.logRouteAfter(routeInterval, r, line)
		}
	})
}
