package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/cmd/sqsd/internal/cluster/membership"
	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/node"
	"sqsd/node/identity"
)

// A node of a cluster whose data is damaged, lost or an older copy must not take part with it: it does not know what it had
// promised to the others. They have all of it. So the node asks them for another number, as a new node does, and begins on an
// empty directory. What it has is set aside only when it has the number: then a majority has shown that it can do without.

// ErrAgain says that the program is to start again in a new process: a store that has failed keeps its threads and locks until
// its process ends.
var ErrAgain = errors.New("the process must restart")

// useless says that an error means that a node must not go on with the data that it has.
func useless(err error) bool {
	return isDamage(err) || errors.Is(err, datadir.ErrDamaged) || identity.IsRefusal(err) || errors.Is(err, errCrowded)
}

// rejoin gives this node another number, under which it has no data yet.
func (v *Server) rejoin(ctx context.Context, reason error) error {
	v.logger.Error("local data is unusable; rejoining the cluster as a new member", "reason", reason)
	if v.host != nil { // each may have to wait for a store that has failed
		go v.peers.Close()
		go v.host.Stop()
	}
	of := v.dir.Cluster
	if errors.Is(reason, identity.ErrForgotten) { // then it was made from a list of nodes that may not be the first one
		of = cluster.ID{}
	}
	m, err := v.join(ctx, of)
	if err != nil {
		return fmt.Errorf("%w\nThe automatic rejoin failed: %w", reason, err)
	}
	// Who was at this address was this node.
	m.Was, m.Before = append(m.Was, m.Before...), nil
	// A cluster that began with this node alone may have begun once more when the disk was empty, until another node came.
	if m.KeepAside = errors.Is(reason, identity.ErrForgotten) && len(v.dir.Founders) == 1; m.KeepAside {
		v.logger.Warn("keeping the quarantined data: it may hold messages that this node accepted before it met any peer", "dir", filepath.Join(v.cfg.DataDir, datadir.Aside))
	}
	if err := v.dir.Renew(m); err != nil {
		return err
	}
	return ErrAgain
}

// join asks the others for a number in a cluster, in any if that is zero. It returns whose the data directory is to be.
func (v *Server) join(ctx context.Context, of cluster.ID) (datadir.Marker, error) {
	others, was := v.others(), slices.Clone(v.dir.Was)
	if len(others) == 0 {
		return datadir.Marker{}, errors.New("no peer address is known: pass one with --join")
	}
	for _, id := range []node.NodeID{v.dir.Node, v.cfg.Node} {
		if id != 0 {
			was = append(was, id)
		}
	}
	got, err := membership.Apply(ctx, v.peerTLS, others, membership.Application{
		Address: v.cfg.Address, Cluster: of, Account: v.cfg.SQS.Account, Region: v.cfg.SQS.Region, Shards: v.cfg.Shards, Was: was,
	}, v.logger)
	return datadir.Marker{Node: got.Node, Shards: got.Shards, Cluster: got.Cluster, Peers: got.Peers, Was: was, Before: got.Before}, err
}

// others are the addresses at which other nodes of the cluster may be.
func (v *Server) others() []string {
	all := slices.Concat(v.cfg.Join, slices.Collect(maps.Values(v.cfg.Peers)), slices.Collect(maps.Values(v.dir.Peers)))
	if v.identity != nil {
		for _, p := range v.identity.Addresses() {
			all = append(all, p.Address)
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(a string) bool { return a == v.cfg.Address })
}

// settle makes a node that has joined a voter everywhere, and drops the data that it had before.
func (v *Server) settle(ctx context.Context) {
	err := v.members.Settle(ctx, v.dir.Was)
	if err == nil {
		err = v.dir.Drop()
	}
	if err == nil {
		err = v.members.Succeed(ctx, v.dir.Before)
	}
	if err != nil && ctx.Err() == nil {
		v.logger.Warn("cannot finish joining the cluster", "reason", err)
	}
}
