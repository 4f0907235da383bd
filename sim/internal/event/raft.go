package event

import (
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// RaftMessage has the scalar fields of a raft message that a replica sends.
type RaftMessage struct {
	Replica
	Kind                raftpb.MessageType
	To, From            topology.MemberID
	Term, Index, Commit uint64
	Reject              bool
	Transfer            bool // it requests a vote because of a leadership transfer
}

// ReadRaftMessage reads a frame without decoding its entries, which would take a twentieth of a run's time. It returns false
// for a frame without a raft message.
func ReadRaftMessage(sender Replica, frame []byte) (m RaftMessage, ok bool) {
	var fields [11]uint64 // by their numbers in raft.proto
	const contextField = 12
	var context []byte
	b := replica.RaftPayload(frame)

	for ok = b != nil; len(b) > 0; {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return m, false
		}
		if kind == protowire.VarintType && int(number) < len(fields) {
			fields[number], _ = protowire.ConsumeVarint(b[protowire.SizeTag(number):])
		} else if number == contextField {
			context, _ = protowire.ConsumeBytes(b[protowire.SizeTag(number):])
		}
		b = b[size:]
	}

	return RaftMessage{
		Replica: sender, Kind: raftpb.MessageType(fields[1]), To: topology.MemberID(fields[2]), From: topology.MemberID(fields[3]),
		Term: fields[4], Index: fields[6], Commit: fields[8], Reject: fields[10] != 0, Transfer: string(context) == "CampaignTransfer",
	}, ok
}

// IsSyncNotice reports whether a replica's frame is a sync notice.
func IsSyncNotice(frame []byte) bool {
	const noticeKind = 21 // part of the wire format
	return len(frame) > 1 && frame[1] == noticeKind
}
