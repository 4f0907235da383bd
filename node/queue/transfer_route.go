package queue

// Route identifies the other end of an outbox or inbox. Each route numbers its transfers independently. [AcceptCommand], [SettleCommand]
// and store keys hold routes as plain uint32 values, so the encoding must never change:
//
//	bit 31  bit 30  bits 0-29
//	0       0       shard      transfers between queues
//	0       1       shard      copies from topics
//	1       session ID         an import, which is only ever a source
//
// Copies have their own lane so that a backlog of them does not delay dead letters, move tasks or splits. In store keys only, bit 29
// marks the holding outbox of a route (transfer_reroute.go).
type Route uint32

const (
	holdingFlag uint32 = 1 << 29
	copyLane    uint32 = 1 << 30
	importFlag  uint32 = 1 << 31
)

// lanes lists the values that, ORed with a shard number, give each route to that shard.
var lanes = [...]uint32{0, copyLane}

// ImportRoute returns the source route of an import. It uses the low 31 bits of session.
func ImportRoute(session uint32) Route { return Route(session | importFlag) }

// IsImport reports whether the route carries messages from a backup.
func (r Route) IsImport() bool { return uint32(r)&importFlag != 0 }

// CarriesCopies reports whether the route carries messages from topics.
func (r Route) CarriesCopies() bool { return !r.IsImport() && r.lane() == copyLane }

// Shard returns the shard at the other end of the route. For an import, the result is above all shard numbers.
func (r Route) Shard() uint32 { return uint32(r) &^ (copyLane | holdingFlag) }

func (r Route) lane() uint32 { return uint32(r) & copyLane }

// Source returns the route from which the command's transfers come.
func (c *AcceptCommand) Source() Route { return Route(c.From) }

// HasCopies reports whether the command carries messages from topics.
func (c *AcceptCommand) HasCopies() bool { return c.Source().CarriesCopies() }

// TargetShard returns the shard of an outbox from [Machine.TransferTargets].
func TargetShard(outbox uint32) uint32 { return Route(outbox).Shard() }

func (b *outbox) hasCopies() bool { return Route(b.to).CarriesCopies() }

// isHolding reports whether b is never sent, and only keeps its transfers from overtaking those on a detour (transfer_reroute.go).
func (b *outbox) isHolding() bool { return b.to&holdingFlag != 0 }
