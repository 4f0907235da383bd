package membership

import (
	"context"

	"sqsd/node/controller"
	"sqsd/wire"
)

// changeRecord makes a change of the record of nodes, unless change finds that there is nothing to do. This node leads shard 0.
func (r *Reconciler) changeRecord(ctx context.Context, change func(*controller.Record) bool) (rec *controller.Record, err error) {
	ask := func(req wire.Request, then func(wire.Response, error)) {
		got, refused := r.cfg.Replicas.Do(ctx, req)
		if refused != nil {
			then(nil, refused)
			return
		}
		then(got, nil)
	}
	controller.Update(ask, change, func(now *controller.Record, failed error) { rec, err = now, failed })
	return rec, err
}

// known is the latest record that this node has heard of.
func (r *Reconciler) known() *controller.Record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.record
}

// hear takes a record if it is newer, and begins replicas of shards that are new. Records are not changed after that.
func (r *Reconciler) hear(rec *controller.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rec == nil || rec.Version <= r.record.Version {
		return
	}
	r.record = rec
	if err := r.cfg.Replicas.AddShards(rec.Later); err != nil {
		r.cfg.Logger.Error("cannot open the replica of a new shard: restart this node to retry", "error", err)
	}
}
