package salvage

import (
	"cmp"
	"errors"
	"fmt"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
)

// CheckLog returns an error if the log of shard cfg.Shard is corrupt or newer than cfg.Format.
func CheckLog(cfg replica.Config, log disk.Reader) error {
	_, _, err := store.OpenLog(cfg.Shard, log, 0, cfg.Format)
	return err
}

// CheckState returns the corrupt queues of shard cfg.Shard. The shard's log must be intact.
func CheckState(cfg replica.Config, log, state disk.Reader) ([]queue.Corruption, error) {
	l, found, err := store.OpenLog(cfg.Shard, log, 0, cfg.Format)
	if err != nil || !found {
		return nil, err
	}

	s := store.NewReadOnlyState(state, cfg.Shard, l.Meta().Generation)
	a, err := s.LoadApplied(cfg.Format)
	if errors.Is(err, disk.ErrNotFound) {
		a = l.Meta().FirstApplied()
		err = nil
	}

	if err == nil && a.Index < l.Meta().Index {
		err = fmt.Errorf("%w: the state is at entry %d, and the log has entries %d to %d", disk.ErrCorrupt, a.Index, l.Meta().Index+1, l.Last())
	}
	if err = cmp.Or(err, checkLogReaches(l, a.Index)); err != nil {
		return nil, err
	}

	return queue.Examine(s, cfg.Machine(nil))
}
