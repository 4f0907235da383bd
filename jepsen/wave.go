package jepsen

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"sqsd/model"
	"sqsd/model/check"
	"sqsd/wire"
)

// Wave is a load with its own queues and history. A long run consists of many waves, so that each can be checked and discarded while the
// next ones run.
type Wave struct {
	Name    string
	Load    Load
	History *History
	running *Running
	stop    context.CancelFunc
	cluster *Cluster
}

// settling limits the time to create a wave's queues, and the time for which its messages may be in transit after its end: a cross-shard
// move needs both shards to be available.
const settling = 2 * time.Minute

// BeginWave creates a wave's queues, whose names start with the wave's, and starts its clients.
func BeginWave(ctx context.Context, name string, cluster *Cluster, load Load) (*Wave, error) {
	w := &Wave{Name: name, Load: load, History: NewHistory(), cluster: cluster}
	ctx, w.stop = context.WithCancel(ctx)
	late := time.AfterFunc(settling, w.stop)
	defer late.Stop()
	var err error
	if w.running, err = load.Begin(ctx, cluster, w.History); err != nil {
		err = fmt.Errorf("%s violated, the queues of %s cannot be created within %v: %w", model.Live, name, settling, err)
	}
	return w, err
}

// End stops the clients, drains the queues, checks the history and deletes the queues. It waits a while for messages that appear lost.
// disturbed returns the periods of faults, relative to the given time.
func (w *Wave) End(ctx context.Context, visibility int32, disturbed func(since time.Time) []model.Span) (Verdict, error) {
	defer w.stop()
	if err := w.running.End(); err != nil {
		return Verdict{Report: &check.Report{}}, err
	}

	for ended := time.Now(); ; {
		drained, err := w.drain(ctx, visibility)
		if err != nil {
			return Verdict{Report: &check.Report{}}, err
		}
		j := Check(w.History, disturbed(w.History.start), drained)
		if time.Since(ended) > settling || !slices.ContainsFunc(j.Violations, mayBeOnItsWay) {
			return j, w.deleteAll(ctx)
		}
	}
}

func mayBeOnItsWay(v *model.Violation) bool {
	return v.Guarantee == model.AtomicMoves || v.Guarantee == model.FanOut
}

// drain empties each queue with a separate client, and returns the time at which all were empty. It waits a second for dead letters.
func (w *Wave) drain(ctx context.Context, visibility int32) (at int64, err error) {
	var all sync.WaitGroup
	queues := w.Load.messageQueues()
	failed := make([]error, len(queues))

	for i, queue := range queues {
		all.Go(func() {
			c := NewClient(1+w.Load.clients()+i, w.cluster.Nodes, i, w.History)
			defer c.Close()
			c.UseSDK()
			_, failed[i] = Drain(ctx, c, []string{queue}, visibility)
			if failed[i] == nil && !wire.IsFIFO(queue) {
				failed[i] = c.receiveAndDelete(ctx, queue, visibility, 0)
			}
		})
	}
	all.Wait()
	if err := errors.Join(failed...); err != nil {
		return 0, err
	}

	c := NewClient(1+w.Load.clients()+len(queues), w.cluster.Nodes, 0, w.History)
	defer c.Close()
	c.UseSDK()
	return Drain(ctx, c, queues, visibility)
}

func (w *Wave) deleteAll(ctx context.Context) error {
	c := NewClient(0, w.cluster.Nodes, 0, NewHistory())
	defer c.Close()
	for _, topic := range w.Load.Topics {
		if _, err := c.Call(ctx, &wire.DeleteTopicRequest{TopicRef: topic.ref()}); err != nil {
			return err
		}
	}

	for _, queue := range slices.Concat(w.Load.messageQueues(), w.Load.MetadataQueues) {
		_, err := c.Call(ctx, &wire.DeleteQueueRequest{QueueRef: ref(queue)})
		if err != nil && !errors.Is(err, ErrRejected) { // a rejection means that it is already deleted
			return err
		}
	}
	return nil
}
