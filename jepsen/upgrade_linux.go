package jepsen

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"time"

	"sqsd/sim/mutants"
)

// firstRelease is the commit of release 0.1.0.
const firstRelease = "bcac61470bb6c61497a66d88e69b745b1cfb12d3"

// BuildRelease compiles that release into a directory and returns the path of the program. It needs the history of the repository.
func BuildRelease(dir string) (string, error) {
	root, err := mutants.SourceRoot()
	if err != nil {
		return "", err
	}
	source, binary := filepath.Join(dir, "source"), filepath.Join(dir, "jepsen-release")
	return binary, run(
		fmt.Sprintf("git clone -q --shared --no-checkout %s %s", root, source),
		fmt.Sprintf("git -C %s checkout -q %s", source, firstRelease),
		fmt.Sprintf("go build -C %s -trimpath -buildvcs=false -o %s ./cmd/sqsd", source, binary))
}

// Upgrade is what nodes run after the program that they were started with.
type Upgrade struct {
	Program  string
	Settings []string // besides those that they have
}

// upgrade has one node after the other run the next program, while the cluster is in use and things go wrong.
func (n *Nemesis) upgrade(ctx context.Context, random *rand.Rand) error {
	for _, i := range random.Perm(len(n.Hosts)) {
		if !sleep(ctx, time.Duration(random.Int64N(int64(5*time.Second)))) {
			return nil
		}
		h := n.Hosts[i]
		n.Logf("members: upgrade of node %d", h.ID)
		end := n.record("members", fmt.Sprintf("upgrade of node %d", h.ID))
		n.others.RLock()
		h.busy.Lock()
		err := h.Kill()
		h.program, h.settings = n.Upgrade.Program, append(h.settings, n.Upgrade.Settings...)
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
