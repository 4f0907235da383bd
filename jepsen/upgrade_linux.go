package jepsen

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// Upgrade is the binary that nodes are upgraded to, with its flags.
type Upgrade struct {
	Program  string
	Settings []string // additional flags
}

// upgrade performs a rolling upgrade under load and faults.
func (n *Nemesis) upgrade(ctx context.Context, random *rand.Rand) error {
	for _, i := range random.Perm(len(n.Hosts)) {
		if sleep(ctx, time.Duration(random.Int64N(int64(5*time.Second)))) != nil {
			return nil
		}

		h := n.Hosts[i]
		n.Logf("members: upgrade of node %d", h.ID)
		end := n.record("members", fmt.Sprintf("upgrade of node %d", h.ID))

		n.others.RLock()
		h.busy.Lock()
		err := h.Kill()
		h.program = n.Upgrade.Program
		h.settings = append(h.settings, n.Upgrade.Settings...)
		h.arrange()
		err = errors.Join(err, h.Start())
		h.busy.Unlock()
		n.others.RUnlock()

		end()
		if err != nil {
			return err
		}
	}
	return nil
}
