package users

import (
	"fmt"
	"slices"

	"sqsd/node/topology"
)

// DescribeStale explains where a change may not be in effect yet, given the shards that it has not reached.
func DescribeStale(behind []topology.ShardID) string {
	const unknown = "the node registry is unavailable, so a recently added shard may still have the previous users"
	const unreachable = "shards %v are unreachable and still have the previous users"
	shards := slices.DeleteFunc(slices.Clone(behind), func(s topology.ShardID) bool { return s == topology.ControlShard })
	switch len(shards) {
	case 0:
		return unknown
	case len(behind):
		return fmt.Sprintf(unreachable, shards)
	}
	return fmt.Sprintf(unreachable+", and "+unknown, shards)
}
