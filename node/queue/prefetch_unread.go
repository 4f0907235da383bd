package queue

import (
	"cmp"
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Unread is a received message whose record may be cold. A receive changes the state without it, so the host reads it afterwards; see
// [Config.IsBuffered]. A later command may delete the record, so the host needs a snapshot from before the store's next commit.
type Unread struct {
	queue    string
	keyspace uint64
	origin   origin
	state    state
	response *wire.ReceiveMessageResponse
	index    int // in the response
}

// leavesUnread reports whether the host reads a received message.
func (m *Machine) leavesUnread(q *queue, ordinal uint64) bool {
	return m.config.IsBuffered != nil && !q.recency.has(ordinal, m.now) &&
		!m.config.IsBuffered(keys.Numbered(m.key[:0], q.keyspace, keys.Message, ordinal))
}

// maxRun bounds the consecutive messages of one read, because they may be far apart on the disk.
const maxRun = 64

// ReadMessages returns the reads that complete the responses of some messages. It reorders its argument.
func ReadMessages(all []Unread) (reads []Read) {
	slices.SortStableFunc(all, func(a, b Unread) int {
		return cmp.Or(cmp.Compare(a.keyspace, b.keyspace), cmp.Compare(a.state.ordinal, b.state.ordinal))
	})

	for len(all) > 0 {
		n := 1
		for n < min(len(all), maxRun) && all[n].follows(&all[n-1]) {
			n++
		}
		reads = append(reads, attributed(all[0].queue, unreadRun(all[:n]).read))
		all = all[n:]
	}
	return reads
}

func (u *Unread) follows(other *Unread) bool {
	return u.keyspace == other.keyspace && u.state.ordinal == other.state.ordinal+1
}

// unreadRun has consecutive ordinals.
type unreadRun []Unread

func (run unreadRun) read(r disk.Reader) error {
	records, err := run.records(r)
	if err != nil {
		return err
	}

	var coder codec.Coder
	for i, u := range run {
		var record message
		if err := coder.Borrow(records[i], &record); err != nil {
			return err
		}
		u.response.Messages[u.index] = record.describe(u.origin, &u.state)
	}
	return nil
}

func (run unreadRun) records(r disk.Reader) (records [][]byte, err error) {
	keyspace := run[0].keyspace
	first := run[0].state.ordinal
	lo := keys.Numbered(nil, keyspace, keys.Message, first)
	if len(run) == 1 { // unlike a scan, a lookup skips most files
		record, err := r.Get(lo)
		return [][]byte{record}, err
	}

	err = r.Scan(lo, keys.Numbered(nil, keyspace, keys.Message, first+uint64(len(run))), func(_, value []byte) bool {
		records = append(records, slices.Clone(value))
		return true
	})
	if err == nil && len(records) != len(run) {
		err = fmt.Errorf("%d messages from ordinal %d: %w", len(run), first, disk.ErrNotFound)
	}
	return records, err
}

// Complete returns a copy of the latest command's result with all its messages, which it reads at once. The original stays incomplete.
func (m *Machine) Complete(res Result) Result {
	if len(res.Unread) == 0 {
		return res
	}

	unread := slices.Clone(res.Unread)
	response := &wire.ReceiveMessageResponse{Messages: slices.Clone(unread[0].response.Messages)}
	for i := range unread {
		unread[i].response = response
	}
	res.Response = response
	res.Unread = nil

	for _, read := range ReadMessages(unread) {
		m.check(read(m.store.Store))
	}
	return res
}
