package worker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"sqsd/wire"
)

// An extension lasts as long as the queue's visibility timeout, within these bounds. The lower one outlasts a failover, and the upper one
// keeps extensions within maxDelivery.
const minLease, maxLease = 10 * time.Second, time.Hour

// minFunctionLease is the only bound until the first extension if the worker leaves a function's failures alone. They return when their
// lease expires, which must be close to the queue's visibility timeout.
const minFunctionLease = 2 * time.Second

// maxDelivery is how long SQS lets a message stay hidden after its receive, less a margin.
const maxDelivery = 12*time.Hour - 2*settleTimeout

// lease keeps the unsettled messages of a batch hidden. Its times are those at which requests were sent, so it never overestimates how long
// they stay hidden.
type lease struct {
	queue    *queue
	received time.Time

	mu        sync.Mutex
	messages  []wire.Message  // those that are kept hidden; nil after end
	handled   []wire.Message  // those that only await their deletion
	renewedAt time.Time       // when the receive or the latest successful extension was sent; never decreases
	length    time.Duration   // the visibility timeout that it has set
	extension time.Duration   // the length of the next extension
	extending []chan struct{} // one per extension in progress, which closes it when it ends
	stop      func()          // ends the extensions; nil before they start
}

// used reports whether more than the nth part of the lease has passed.
func (l *lease) used(n time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.renewedAt) > l.length/n
}

// confirm precedes each call. It fails unless the messages are still hidden: another consumer may be past them otherwise, and a call would
// break FIFO order. It extends early, because on AWS an extension during the call replaces a timeout that the handler has set.
// If a function has had the receipt handles, it may have released the messages, so the lease's age proves nothing.
func (l *lease) confirm(functionRan bool) error {
	if functionRan || l.used(6) {
		if err := l.extend(settleTimeout, isFinal); err != nil {
			return fmt.Errorf("cannot extend the visibility timeout of its batch: %w", err)
		}
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stop == nil {
		var ctx context.Context
		ctx, l.stop = context.WithCancel(context.Background())
		l.extension = max(l.extension, minLease)
		go l.keep(ctx)
	}
	return nil
}

// keep extends the lease after a third of it. Extensions may overlap, so that one that hangs does not delay the next.
func (l *lease) keep(ctx context.Context) {
	for pause := time.Duration(0); sleep(ctx, pause); {
		l.mu.Lock()
		pause = time.Until(l.renewedAt.Add(l.length / 3))
		if pause <= 0 {
			pause = max(l.length, minLease) / 5
			// Failures show in the lease's age. The next extension tries new keys, so that many leases do not flood the server.
			go l.extend(requestTimeout, isPermanent)
		}
		l.mu.Unlock()
	}
}

func (l *lease) extend(timeout time.Duration, givesUp func(error) bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	l.mu.Lock()
	messages := slices.Clone(l.messages)
	length := l.extension
	now := time.Now()
	done := make(chan struct{})
	l.extending = append(l.extending, done)
	l.mu.Unlock()

	errs := l.queue.hide(ctx, messages, length, givesUp, withMode(wire.VisibilityExtend))

	l.mu.Lock()
	defer l.mu.Unlock()
	close(done)
	l.extending = slices.DeleteFunc(l.extending, func(c chan struct{}) bool { return c == done })

	for i, err := range errs {
		if err != nil && hasHandle(l.messages, messages[i]) && !hasHandle(l.handled, messages[i]) {
			return err
		}
	}
	if now.After(l.renewedAt) {
		l.renewedAt, l.length = now, length
	}
	return nil
}

// markHandled makes the extensions of messages optional, because a function may have deleted them itself.
func (l *lease) markHandled(messages ...wire.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handled = append(l.handled, messages...)
}

// drop ends the extensions of messages.
func (l *lease) drop(messages ...wire.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages = slices.DeleteFunc(l.messages, func(m wire.Message) bool { return hasHandle(messages, m) })
}

// end stops the extensions. The result waits for those in progress.
func (l *lease) end() (wait func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages = nil
	if l.stop != nil {
		l.stop()
	}

	extending := slices.Clone(l.extending)
	return func() {
		for _, done := range extending {
			<-done
		}
	}
}

// limit shortens a delay to what SQS accepts.
func (l *lease) limit(delay time.Duration) time.Duration {
	return min(delay, maxDelivery-time.Since(l.received))
}

func hasHandle(messages []wire.Message, m wire.Message) bool {
	return slices.ContainsFunc(messages, func(other wire.Message) bool { return other.ReceiptHandle == m.ReceiptHandle })
}
