package limit

// ReservedFiles is how far the open file limit must exceed --max-connections for that to take full effect.
const ReservedFiles = 1000

// Files divides a process's file descriptors, so that no listener can take those of the disk, the peers or another listener.
type Files struct {
	// The connections of each listener.
	SQS, Admin, Socket, Metrics, Peer int
	// PeerRequests are concurrent requests to other nodes, each with its own connection.
	PeerRequests int
	// Store is for each of the two stores.
	Store int
	// Other is for what has no limit of its own: the lanes to the peers, listeners, lookups, and files that are being written.
	Other int
}

// An ample limit gives a node all the descriptors that it can use. The minimum suffices for a small cluster under the traditional limit of
// 1,024.
var (
	mostFiles  = Files{Admin: 1000, Socket: 256, Metrics: 16, Peer: 1000, PeerRequests: 256, Store: 512, Other: 500}
	leastFiles = Files{Admin: 48, Socket: 32, Metrics: 16, Peer: 80, PeerRequests: 32, Store: 80, Other: 144}
)

// Total is the number of descriptors that the process may use.
func (f Files) Total() int {
	return f.SQS + f.Admin + f.Socket + f.Metrics + f.Peer + f.PeerRequests + 2*f.Store + f.Other
}

// DivideFiles divides an open file limit, which is 0 if there is none. If it is short, the other uses shrink first, to ReservedFiles or
// half of the limit, and then the SQS endpoint gets fewer than maxConnections.
func DivideFiles(limit uint64, maxConnections int) Files {
	least := leastFiles.Total()
	most := mostFiles.Total()
	files := maxConnections + most
	if limit > 0 {
		files = int(min(limit, uint64(files)))
	}

	reserved := max(files-maxConnections, min(files/2, ReservedFiles), least)
	part := func(from, to int) int { return from + (to-from)*(reserved-least)/(most-least) }
	l, m := leastFiles, mostFiles
	return Files{
		SQS:   min(maxConnections, max(files-reserved, files/4)), // a tiny limit cannot be kept, but a quiet node still works under it
		Admin: part(l.Admin, m.Admin), Socket: part(l.Socket, m.Socket), Metrics: part(l.Metrics, m.Metrics), Peer: part(l.Peer, m.Peer),
		PeerRequests: part(l.PeerRequests, m.PeerRequests), Store: part(l.Store, m.Store), Other: part(l.Other, m.Other),
	}
}
