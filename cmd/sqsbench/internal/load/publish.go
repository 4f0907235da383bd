package load

import (
	"fmt"
	"sync/atomic"
	"time"
)

// topic is the topic of a run in publish mode. It has the name Config.Queue, and all queues of the run are subscribed to it.
type topic struct {
	arn          string
	backlog      int64        // of all queues before the run
	acknowledged atomic.Int64 // copies, including those of the warm-up
}

// publishers publish until the run is over. The run counts copies, so that its rate compares with that of sends to the same queues.
func (r *run) publishers() []func() {
	return r.each(0, r.cfg.Clients, func(w *worker) {
		for n := w.next(); n > 0; n = w.next() {
			bodies := w.takeBodies(n)
			start := time.Now()
			n, err := w.client.Publish(r.topic.arn, w.group, bodies)
			r.topic.acknowledged.Add(int64(n * len(r.urls)))
			w.end(opPublish, start, n*len(r.urls), err)
		}
	})
}

func (r *run) createTopic() (err error) {
	r.topic = &topic{}
	if r.topic.arn, err = r.client(0).CreateTopic(r.cfg.Queue); err != nil {
		return fmt.Errorf("create topic %s: %w", r.cfg.Queue, err)
	}

	for _, url := range r.urls {
		if err := r.client(0).Subscribe(r.topic.arn, url); err != nil {
			return fmt.Errorf("subscribe queue %s: %w", url, err)
		}
	}

	r.topic.backlog, err = r.backlog()
	return err
}

// finishTopic counts the acknowledged copies that the queues lack as lost. A server could otherwise reach any rate by deferring them.
func (r *run) finishTopic() (*Tally, error) {
	stored, err := r.backlog()
	if err == nil && r.cfg.Fresh {
		err = r.client(0).DeleteTopic(r.topic.arn)
	}
	return &Tally{Lost: max(0, r.topic.backlog+r.topic.acknowledged.Load()-stored)}, err
}

// backlog returns the number of visible messages in all queues.
func (r *run) backlog() (sum int64, err error) {
	for _, url := range r.urls {
		n, err := r.client(0).Backlog(url)
		if err != nil {
			return 0, fmt.Errorf("count the messages of queue %s: %w", url, err)
		}
		sum += n
	}
	return sum, nil
}
