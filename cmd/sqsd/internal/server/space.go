package server

import (
	"math"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/host"
	"sqsd/node/replica"
)

// reportSpace passes a new level of free disk space on to the replicas.
func (v *Server) reportSpace(level replica.Space) {
	v.daemon.Host.SetSpace(level)
	if level != replica.SpaceOK {
		go v.logLargestQueues() // the listing waits for the event loops, which must not delay the next measurement
	}
}

// logLargestQueues names the queues that take the most space in this node's replicas.
func (v *Server) logLargestQueues() {
	shards, err := v.daemon.Host.ShardsWhere(host.IsMember)
	if err != nil {
		return // the node is stopping
	}

	byShard, _ := v.daemon.Host.Queues(shards, math.MaxInt32, false)
	var sizes []admin.Queue
	for _, queues := range byShard {
		for i := range queues {
			sizes = append(sizes, admin.SizeOf(&queues[i], 0))
		}
	}
	if largest := admin.NameLargest(sizes); largest != "" {
		v.logger.Warn("the largest queues on this node; find their producers and consumers with sqsd queue clients", "queues", largest)
	}
}
