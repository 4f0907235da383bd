package null

import (
	"context"
	"sync"
	"time"

	"sqsd/wire"
)

// queue holds the undelivered messages, oldest first.
type queue struct {
	mu       sync.Mutex
	more     sync.Cond // receives wait here
	messages []wire.Message
}

func newQueue() *queue {
	q := &queue{}
	q.more.L = &q.mu
	return q
}

func (q *queue) add(messages ...wire.Message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.messages = append(q.messages, messages...)
	for range messages {
		q.more.Signal()
	}
}

func (q *queue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.messages)
}

// take returns up to limit messages, and waits for the first one.
func (q *queue) take(ctx context.Context, limit int, wait time.Duration) []wire.Message {
	q.mu.Lock()
	defer q.mu.Unlock()

	if len(q.messages) == 0 && wait > 0 {
		ctx, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		defer context.AfterFunc(ctx, q.wakeAll)()
		for len(q.messages) == 0 && ctx.Err() == nil {
			q.more.Wait()
		}
	}

	n := min(limit, len(q.messages))
	got := q.messages[:n:n]
	q.messages = q.messages[n:]
	return got
}

// wakeAll wakes the waiting receives, so that they notice an expired wait.
func (q *queue) wakeAll() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.more.Broadcast()
}
