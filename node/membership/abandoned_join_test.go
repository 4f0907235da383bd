package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node"
)

func TestAbandonedJoinIsRemovedWithoutRegistry(t *testing.T) {
	for name, c := range map[string]struct {
		from, seenAt string
		after        time.Duration
		removed      bool
	}{
		"a follower has returned":    {"b:2", "", time.Minute, true},
		"the leader has returned":    {"a:1", "", time.Minute, true},
		"it has only just returned":  {"b:2", "", 20 * time.Second, false},
		"the new node is slow":       {"e:5", "", time.Hour, false},
		"the new node ran elsewhere": {"b:2", "e:5", time.Hour, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1)
			s := w.shards[0]
			w.dead, s.Learners, s.Claims = 5, []node.NodeID{5}, []node.Claim{{Node: 5, By: c.from}}
			s.says = []error{nil} // consumed by the removal
			if c.seenAt != "" {
				w.places[5] = c.seenAt
			}
			ctx, cancel := context.WithTimeout(t.Context(), c.after)
			defer cancel()
			w.reconcilers[1].RunController(ctx)
			if removed := len(s.says) == 0; removed != c.removed {
				t.Errorf("%s: removed is %v, want %v", name, removed, c.removed)
			}
		})
	}
}
