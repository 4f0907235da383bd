package limit

import (
	"log/slog"
	"sync"
	"time"
)

// LoggedCounter counts a frequent event and logs it at most once a minute.
type LoggedCounter struct {
	logger *slog.Logger
	text   string

	mu    sync.Mutex
	count uint64
	said  time.Time
}

// NewLoggedCounter returns a counter that logs the given message.
func NewLoggedCounter(logger *slog.Logger, text string) *LoggedCounter {
	return &LoggedCounter{logger: logger, text: text}
}

// noticeEvery is the least time between two lines in the log.
const noticeEvery = time.Minute

// Add counts one event. about holds its log attributes.
func (n *LoggedCounter) Add(about ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.count++
	if now := time.Now(); n.said.IsZero() || now.Sub(n.said) >= noticeEvery {
		n.said = now
		n.logger.Warn(n.text, append(about, "count", n.count)...)
	}
}

// Count is how often it has happened.
func (n *LoggedCounter) Count() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.count
}
