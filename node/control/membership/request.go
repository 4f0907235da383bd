package membership

import (
	"cmp"

	"github.com/go-json-experiment/json"

	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/settings"
	"sqsd/node/topology"
)

// FrameShard is the shard ID that addresses a frame to the [Reconciler]. No cluster has so many shards.
const FrameShard topology.ShardID = 1 << 16

// desired is the requested state of a node.
type desired string

// The desired states. Released nodes exchange these values and the JSON keys below, so they must not change.
const (
	admit   desired = "admit"   // assign an ID to a new node
	vote    desired = "vote"    // change nothing: the controller makes a joining node a voter
	remove  desired = "remove"  // remove the node permanently
	replace desired = "replace" // remove it once it is unreachable
	drain   desired = "drain"   // transfer its leadership, until it restarts
	undrain desired = "undrain" // undo drain
	empty   desired = "empty"   // move its replicas to other nodes
	stay    desired = "stay"    // undo empty
	look    desired = "look"    // change nothing; report the node's state
	add     desired = "add"     // add it to the shard as a learner
	promote desired = "promote" // promote it from learner to voter of the shard
	drop    desired = "drop"    // remove its replica of the shard
)

// request asks a node to apply a desired state, to a shard that it leads or to itself.
type request struct {
	Shard   topology.ShardID `json:"shard"`
	Desired desired          `json:"wish"`
	Node    topology.NodeID  `json:"node,omitzero"`
	// Member is the node's member ID in the shard, unless this is its first membership. It keeps a delayed request from affecting a later
	// membership.
	Member topology.MemberID    `json:"member,omitzero"`
	Keep   int                  `json:"keep,omitzero"`   // minimum number of voters after a removal
	Since  uint64               `json:"since,omitzero"`  // registry version at the first attempt; 0 if not known yet
	For    *JoinRequest         `json:"for,omitzero"`    // the node to admit
	Record *controller.Registry `json:"record,omitzero"` // the sender's latest registry
	// Token is the fencing token of a drain or undrain; see drainOrder.
	Token uint64 `json:"token,omitzero"`
	// Depth is that of a look.
	Depth survey.Depth `json:"detailed,omitzero"`
}

func (q request) member() topology.MemberID { return cmp.Or(q.Member, topology.MemberID(q.Node)) }

// response is the result of a request.
type response struct {
	State state `json:"state"`
	// Leader is the node to ask instead, or 0 if no leader is known.
	Leader topology.NodeID `json:"leader,omitempty"`
	// Node is the ID of an admitted node.
	Node topology.NodeID `json:"node,omitzero"`
	// Offer is the next unused ID, if a join request wanted another one.
	Offer topology.NodeID `json:"offer,omitzero"`
	// Member is the node's current member ID, if the request named an earlier one.
	Member topology.MemberID `json:"member,omitzero"`
	// Token is the fencing token with which to repeat a drain or undrain.
	Token uint64 `json:"token,omitzero"`
	// Since tells a new requester the current version of the node registry.
	Since uint64 `json:"since,omitzero"`
	// Report is the result of a look, and Record is the responder's registry if that is newer than the request's.
	survey.Report `json:",inline"`
	Record        *controller.Registry `json:"record,omitzero"`
	Text          string               `json:"text"`

	timedOut bool
}

type state string

const (
	done      state = "done"
	waits     state = "waits"     // retry with the same node
	elsewhere state = "elsewhere" // ask another node
	rejected  state = "refused"   // do not retry
)

// message is the body of a frame: a membership request or its response.
type message struct {
	ID       uint64    `json:"id"` // of the request, random
	Request  *request  `json:"question,omitempty"`
	Response *response `json:"answer,omitempty"`
	// Settings is set if the message belongs to the agreement on settings.
	Settings *settings.Message `json:"settings,omitzero"`
}

// readMessage decodes a frame, and reports whether it is valid.
func readMessage(frame []byte) (m message, ok bool) {
	if json.Unmarshal(frame, &m) != nil {
		return m, false
	}
	return m, (m.Request == nil) != (m.Response == nil)
}
