package membership

import (
	"context"

	"sqsd/node/control/controller"
	"sqsd/node/task"
)

// This file gives package recovery access to the node registry.

// Registry returns the latest version of the node registry that this node has seen or stores. It must not be modified.
func (r *Reconciler) Registry() *controller.Registry {
	rec, _ := r.ReadRegistry()
	return rec
}

// ReadRegistry is like Registry, but also returns an error if a local replica, which may store a newer version, did not respond.
func (r *Reconciler) ReadRegistry() (*controller.Registry, error) {
	var failed error
	for _, shard := range homes {
		stored, err := r.cfg.Replicas.Registry(shard)
		if err != nil {
			failed = err
		} else if rec, err := controller.DecodeRegistry(stored); err == nil { // an undecodable copy must not block a recovery
			r.hear(rec)
		}
	}
	return r.known(), failed
}

// Adopt adopts a version of the registry if it is newer. rec may be nil, and must not be modified afterwards.
func (r *Reconciler) Adopt(rec *controller.Registry) { r.hear(rec) }

// UpdateRegistry applies an idempotent change to the registry and distributes the result. It retries until ctx ends.
func (r *Reconciler) UpdateRegistry(ctx context.Context, change func(*controller.Registry)) error {
	for {
		rec, err := r.updateRegistry(ctx, func(rec *controller.Registry) bool {
			change(rec)
			return true
		})
		if err == nil {
			r.hear(rec)
			r.survey(ctx)
			return nil
		}
		if task.Sleep(ctx, r.rt, learnPause) != nil {
			return err
		}
	}
}
