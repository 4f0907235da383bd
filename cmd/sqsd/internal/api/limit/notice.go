package limit

import (
	"log/slog"
	"sync"
	"time"
)

// Notice counts something that may happen very often, and says it in the log once in a while.
type Notice struct {
	logger *slog.Logger
	text   string

	mu    sync.Mutex
	count uint64
	said  time.Time
}

// NewNotice makes a notice with the text for the log.
func NewNotice(logger *slog.Logger, text string) *Notice { return &Notice{logger: logger, text: text} }

// noticeEvery is the least time between two lines in the log.
const noticeEvery = time.Minute

// Add counts once more. The log has the latest case, with more about it.
func (n *Notice) Add(about ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.count++
	if now := time.Now(); n.said.IsZero() || now.Sub(n.said) >= noticeEvery {
		n.said = now
		n.logger.Warn(n.text, append(about, "times", n.count)...)
	}
}

// Count is how often it has happened.
func (n *Notice) Count() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.count
}
