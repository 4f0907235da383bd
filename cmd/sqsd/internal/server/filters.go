package server

import (
	"context"
	"time"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/wire"
)

// warnOfChangedFilters logs the stored filter policies that an earlier release read differently, once all shards are available.
func (v *Server) warnOfChangedFilters(ctx context.Context) {
	for !v.logChangedFilters(ctx) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

func (v *Server) logChangedFilters(ctx context.Context) (done bool) {
	// A linearizable read of all shards, so that their leaders have replayed their logs.
	if _, err := v.daemon.Host.Do(ctx, &wire.ListQueuesRequest{MaxResults: wire.Int(1)}); err != nil {
		return false
	}
	topics, err := v.daemon.Gather.LeaderTopics(ctx)
	if err != nil {
		return false
	}

	for _, t := range topics {
		for _, s := range t.Subscriptions {
			if s.FilterChange != "" {
				v.logger.Warn(copies.ChangedFilter, "topic", t.Name, "queue", s.Queue, "change", s.FilterChange,
					"advice", copies.ChangedFilterAdvice)
			}
		}
	}
	return true
}
