package limit

import (
	"log/slog"
	"maps"
	"sync"
	"time"
)

// LoggedCounter counts a frequent event and logs it at most once a minute.
type LoggedCounter struct {
	logger *slog.Logger
	text   string

	mu    sync.Mutex
	count uint64
	said  map[string]time.Time // by kind
}

// NewLoggedCounter returns a counter that logs the given message.
func NewLoggedCounter(logger *slog.Logger, text string) *LoggedCounter {
	return &LoggedCounter{logger: logger, text: text, said: map[string]time.Time{}}
}

const (
	// noticeEvery is the minimum interval between two log lines of one kind.
	noticeEvery = time.Minute
	// maxKinds limits the lines in that time.
	maxKinds = 10
)

// Add counts one event. about holds its log attributes.
func (n *LoggedCounter) Add(about ...any) { n.AddKind("", about...) }

// AddKind is like Add, but limits each kind of event separately, so that a frequent one does not hide the others.
func (n *LoggedCounter) AddKind(kind string, about ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.count++
	now := time.Now()
	maps.DeleteFunc(n.said, func(_ string, at time.Time) bool { return now.Sub(at) >= noticeEvery })
	if _, said := n.said[kind]; !said && len(n.said) < maxKinds {
		n.said[kind] = now
		n.logger.Warn(n.text, append(about, "count", n.count)...)
	}
}

// Count returns the number of events.
func (n *LoggedCounter) Count() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.count
}
