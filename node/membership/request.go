package membership

import (
	"cmp"

	"github.com/go-json-experiment/json"

	"sqsd/node"
	"sqsd/node/controller"
)

// FrameShard is the shard ID that addresses a frame to the [Reconciler]. No cluster has so many shards.
const FrameShard node.ShardID = 1 << 16

// desired is the state that a node is to have.
type desired string

// The desired states. Released nodes exchange these values and the JSON keys below, so they must not change.
const (
	admit   desired = "admit"   // a new node is to have a number
	vote    desired = "vote"    // the node is to vote
	remove  desired = "remove"  // the node is to be removed permanently
	replace desired = "replace" // the same, once nobody is reached under its number
	drain   desired = "drain"   // the node is to lead nothing while others can, until it restarts
	undrain desired = "undrain" // it is to lead its share again
	empty   desired = "empty"   // its shards are to live elsewhere, until that is undone
	stay    desired = "stay"    // it is to get its share of them again
	look    desired = "look"    // nothing is to change: the node is to say what it knows
	add     desired = "add"     // it is to learn this shard
	promote desired = "promote" // it is to vote in this shard, which it learns
	drop    desired = "drop"    // it is not to have this shard any more
)

// request asks a node to bring about a desired state in one shard that it leads, or one of its own.
type request struct {
	Shard   node.ShardID `json:"shard"`
	Desired desired      `json:"wish"`
	Node    node.NodeID  `json:"node,omitzero"`
	// Member is the member of the shard that is meant, if it is not the first one that the node was: a late request does nothing to the next
	// one. Release 0.1.0 knows only the first ones.
	Member node.MemberID        `json:"member,omitzero"`
	Keep   int                  `json:"keep,omitzero"`   // voters that have to stay at least when one is removed
	Since  uint64               `json:"since,omitzero"`  // version of the node registry when this was asked first; 0 if that is not known yet
	For    *JoinRequest         `json:"for,omitzero"`    // of the new node to admit
	Record *controller.Registry `json:"record,omitzero"` // the latest one that the sender knows
}

func (q request) member() node.MemberID { return cmp.Or(q.Member, node.MemberID(q.Node)) }

// response is what came of it.
type response struct {
	State state `json:"state"`
	// Leader is the node to ask instead; 0 if nobody is known to lead.
	Leader node.NodeID `json:"leader,omitempty"`
	// Node is the number of a node that was admitted.
	Node node.NodeID `json:"node,omitzero"`
	// Member is the member that the node is by now, if the request meant an earlier one.
	Member node.MemberID `json:"member,omitzero"`
	// Since tells a new requester the current version of the node registry.
	Since uint64           `json:"since,omitzero"`
	Self  *controller.Self `json:"self,omitzero"`
	// Reaches lists the nodes that the responder of a look can reach, and Record is its registry if that is newer than the request's.
	Reaches []node.NodeID        `json:"reaches,omitempty"`
	Record  *controller.Registry `json:"record,omitzero"`
	Text    string               `json:"text"`
}

type state string

const (
	done      state = "done"
	waits     state = "waits"     // the leader cannot do it yet: ask it again
	elsewhere state = "elsewhere" // ask another node
	rejected  state = "refused"   // it cannot be done
)

// message is the body of a frame: a membership request or the answer to one.
type message struct {
	ID      uint64    `json:"id"` // of the request, random
	Request *request  `json:"question,omitempty"`
	Answer  *response `json:"answer,omitempty"`
}

// readMessage decodes a frame, and reports whether it is valid.
func readMessage(frame []byte) (m message, ok bool) {
	if json.Unmarshal(frame, &m) != nil {
		return m, false
	}
	return m, (m.Request == nil) != (m.Answer == nil)
}
