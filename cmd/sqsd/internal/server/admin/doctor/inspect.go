package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/server/admin"
)

// Lister lists what the reachable shards store. It is a node, or a client of its admin API.
type Lister interface {
	Queues(context.Context) ([]admin.Queue, error)
	Topics(context.Context) ([]copies.Topic, error)
	Quotas(context.Context) (admin.Quotas, error)
}

// Inspect adds the queues, topics and quotas to facts that have the cluster's status.
func (f *Facts) Inspect(ctx context.Context, l Lister) {
	if f.Err != nil {
		return
	}

	queuesErr := f.watchQueues(ctx, l)
	var topicsErr, quotasErr error
	if f.Topics > 0 {
		f.TopicList, topicsErr = l.Topics(ctx)
	}
	if f.Quotas > 0 {
		var now admin.Quotas
		now, quotasErr = l.Quotas(ctx)
		f.QuotaList = now.All
	}

	f.Err = errors.Join(queuesErr, topicsErr, quotasErr)
}

// watchTime is how long doctor observes queues that have old messages or are at a limit.
const watchTime = 2 * time.Second

// watchQueues fetches the queues' statistics. If some need watching, it samples them again to detect whether they deliver.
func (f *Facts) watchQueues(ctx context.Context, l Lister) (err error) {
	if f.QueueList, err = l.Queues(ctx); err != nil {
		return err
	}

	f.Idle = map[string]bool{}
	received := map[string]uint64{} // of queues in which messages wait
	for _, q := range f.QueueList {
		if NeedsWatching(&q) {
			received[q.Name] = q.Received
		}
	}
	if len(received) == 0 {
		return nil
	}

	select {
	case <-time.After(watchTime):
	case <-ctx.Done():
		return fmt.Errorf("interrupted before all queues were checked: %w", ctx.Err())
	}
	if f.QueueList, err = l.Queues(ctx); err != nil {
		return err
	}

	for _, q := range f.QueueList {
		before, waited := received[q.Name]
		f.Idle[q.Name] = waited && NeedsWatching(&q) && q.Received == before
	}
	return nil
}

// ExamineWithoutNames finds the same problems as [Examine], for a reader who may not see the names of queues, topics and quotas. A finding
// has its locations only if the public status reveals them.
func ExamineWithoutNames(f *Facts) []Finding {
	public := Examine(&Facts{Err: f.Err, Status: f.WithoutNames()})
	all := Examine(f)
	for i, found := range all {
		if at := slices.IndexFunc(public, func(p Finding) bool { return p.Problem == found.Problem }); at >= 0 {
			all[i] = public[at]
		} else {
			all[i].Where = []string{fmt.Sprintf("%d in all (%s)", len(found.Where), admin.HiddenDetails)}
		}
	}
	return all
}
