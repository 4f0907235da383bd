package server

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/fanout"
	"sqsd/node/iam"
	"sqsd/wire"
)

// queueFileLoader creates the missing queues and topics from the queue file. It leaves existing ones unchanged, because they may have been
// changed on purpose. All nodes of a cluster may run it concurrently.
type queueFileLoader struct {
	file    *queuefile.File
	backend wire.Backend
	logger  *slog.Logger
	// waiting is set once the wait has been logged.
	waiting bool
}

const (
	// clientsWait is how long startup waits for the queues before it serves clients. A cluster may lack a quorum for longer.
	clientsWait = 10 * time.Second
	againAfter  = 200 * time.Millisecond
)

// readQueues reads the file of --queues, if there is one.
func readQueues(cfg *Config, logger *slog.Logger) (*queuefile.File, error) {
	if cfg.Queues == "" {
		return &queuefile.File{}, nil
	}
	account := iam.Account{ID: cfg.SQS.Account, Region: cfg.SQS.Region}
	file, err := queuefile.Read(cfg.Queues, account, cfg.QueuesOptions)
	if err != nil {
		return nil, fmt.Errorf("--queues: %w", err)
	}
	for _, note := range file.Warnings {
		logger.Warn("queue file warning", "reason", note)
	}
	if cfg.Access != auth.Off {
		for _, q := range file.Queues {
			warnOfPolicy(logger, account, q.Resource(), q.Attributes)
		}
		for _, t := range file.Topics {
			warnOfPolicy(logger, account, t.Resource(), t.Attributes)
		}
	}
	return file, nil
}

// warnOfPolicy logs an element of a policy that sqsd cannot evaluate. The API rejects such a policy, but a queue file that an earlier
// release accepted must still start the node.
func warnOfPolicy(logger *slog.Logger, account iam.Account, r wire.Resource, attributes wire.Pairs) {
	if text, _ := attributes.Get(wire.AttrPolicy); text != "" {
		if warning := account.StoredPolicy(text).Warning; warning != nil {
			logger.Warn("a policy in the queue file does not work as written", r.Kind.String(), r.Name, "reason", warning)
		}
	}
}

// makeQueues makes the queues of --queues before clients are served, unless that takes long. It goes on until ctx ends.
func (v *Server) makeQueues(ctx context.Context) {
	v.queues.backend, v.queues.logger = &fanout.Backend{Next: v.daemon.Host}, v.logger
	made := make(chan struct{})
	go func() {
		v.queues.makeAll(ctx)
		close(made)
	}()
	select {
	case <-made:
	case <-time.After(clientsWait):
	}
}

// makeAll returns when all queues are there, or ctx has ended.
func (f *queueFileLoader) makeAll(ctx context.Context) {
	missing := 0
	for _, q := range f.file.Queues {
		f.retry(ctx, slog.String("queue", q.QueueName), func() *wire.Error {
			isNew, err := f.ensure(ctx, q)
			if isNew {
				missing++
			}
			return err
		})
	}
	if missing > 0 {
		f.logger.Info("created missing queues from the queue file", "queues", missing)
	}
	for _, t := range f.file.Topics {
		f.declare(ctx, new(*t.CreateTopicRequest))
		for _, s := range t.Subscriptions {
			f.declare(ctx, new(*s))
		}
	}
}

// retry calls attempt until it succeeds or ctx ends.
func (f *queueFileLoader) retry(ctx context.Context, what slog.Attr, attempt func() *wire.Error) {
	for ctx.Err() == nil {
		err := attempt()
		if err == nil {
			return
		}
		if !f.waiting {
			f.waiting = true
			f.logger.Info("cannot create the queues from the queue file yet; retrying", what, "reason", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(againAfter):
		}
	}
}

// declare creates a topic or subscription. The request is idempotent, and fails if an existing one differs.
func (f *queueFileLoader) declare(ctx context.Context, req wire.Request) {
	topic := slog.String("topic", req.Resource().Name)
	f.retry(ctx, topic, func() *wire.Error {
		_, err := f.backend.Do(ctx, req)
		if err != nil && err.Code.SenderFault() {
			f.logger.Warn("cannot apply a topic from the queue file: if it differs, run sqsd queue apply", topic, "error", err.Text)
			return nil
		}
		return err
	})
}

// ensure creates a queue, or compares an existing one with the file. It returns only transient errors.
func (f *queueFileLoader) ensure(ctx context.Context, q *wire.CreateQueueRequest) (isNew bool, _ *wire.Error) {
	ref := wire.QueueRef{QueueURL: q.QueueName, Name: q.QueueName}
	resp, err := f.backend.Do(ctx, &wire.GetQueueAttributesRequest{QueueRef: ref})
	if err != nil && err.Code == wire.QueueDoesNotExist {
		create := *q
		_, err = f.backend.Do(ctx, &create)
		isNew = err == nil
	} else if err == nil {
		var tags wire.Response
		if tags, err = f.backend.Do(ctx, &wire.ListQueueTagsRequest{QueueRef: ref}); err == nil {
			f.compare(q, resp.(*wire.GetQueueAttributesResponse).Attributes, tags.(*wire.ListQueueTagsResponse).Tags)
		}
	}
	if err == nil {
		return isNew, nil
	}
	switch err.Code {
	case wire.ServiceUnavailable, wire.QueueDeletedRecently, wire.QueueDoesNotExist, wire.QueueNameExists: // another node may be at it
		return false, err
	}
	f.logger.Error("cannot create a queue from the queue file", "queue", q.QueueName, "error", err.Text)
	return false, nil
}

func (f *queueFileLoader) compare(q *wire.CreateQueueRequest, attributes, tags wire.Pairs) {
	for _, d := range queuefile.Compare(q, attributes, tags) {
		f.logger.Warn("queue differs from the queue file and is left unchanged: run sqsd queue apply to update it",
			"queue", d.Queue, "setting", d.What(), "actual", d.Is, "wanted", d.Wanted)
	}
}
