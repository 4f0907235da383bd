package limit

import (
	"log/slog"
	"sync"
	"time"
)

// Notice counts a frequent event and logs it at most once a minute.
type Notice struct {
	logger *slog.Logger
	text   string

	mu    sync.Mutex
	count uint64
	said  time.Time
}

// NewNotice returns a counter that logs the given message.
func NewNotice(logger *slog.Logger, text string) *Notice { return &Notice{logger: logger, text: text} }

// noticeEvery is the least time between two lines in the log.
const noticeEvery = time.Minute

// Add counts one event. about holds its log attributes.
func (n *Notice) Add(about ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.count++
	if now := time.Now(); n.said.IsZero() || now.Sub(n.said) >= noticeEvery {
		n.said = now
		n.logger.Warn(n.text, append(about, "count", n.count)...)
	}
}

// Count is how often it has happened.
func (n *Notice) Count() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.count
}
