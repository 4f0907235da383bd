package host

import (
	"sqsd/node"
	"sqsd/wire"
)

// FormatFor returns the format of the shard at which a request starts, as far as this node knows.
func (h *Host) FormatFor(req wire.Request) (node.Format, error) {
	formats, err := Inspect(h, []node.ShardID{h.route(req)}, (*node.Replica).KnownFormat)
	if err != nil {
		return 0, err
	}
	return formats[0], nil
}
