package queue

import (
	"fmt"
	"reflect"
	"runtime"
	"testing"

	"github.com/tidwall/btree"

	"sqsd/node/disk"
	"sqsd/node/queue/internal/gaps"
	"sqsd/wire"
)

// work is what a log entry or a query costs in TestWorkIsBounded.
type work struct{ keys, allocations, bytes uint64 }

func (w work) String() string {
	return fmt.Sprintf("%d keys and %d allocations of %d bytes", w.keys, w.allocations, w.bytes)
}

// outgrows reports whether w exceeds the work in a smaller state by more than a page boundary, a deeper tree or a resized map explains.
func (w work) outgrows(small work) bool {
	return w.keys > 2*small.keys+4*gaps.BlockSize || w.allocations > 2*small.allocations+200 || w.bytes > 2*small.bytes+128<<10
}

// uncompactedStore counts the keys that Pebble visits at worst, which is before any compaction. A deleted key remains as a tombstone, and
// scans step over it. They seek past a deleted range.
type uncompactedStore struct {
	values  btree.Map[string, []byte] // nil is a tombstone
	ranges  btree.Map[string, string] // the start of each deleted range, by its end
	visited uint64
}

// endOfRange returns the end of the deleted range that includes a key, or "". No scenario writes into such a range.
func (s *uncompactedStore) endOfRange(key string) (end string) {
	s.ranges.Ascend(key, func(hi, lo string) bool {
		if lo <= key && key < hi {
			end = hi
		}
		return key == hi
	})
	return end
}

func (s *uncompactedStore) Get(key []byte) ([]byte, error) {
	s.visited++
	if value, _ := s.values.Get(string(key)); value != nil && s.endOfRange(string(key)) == "" {
		return append([]byte{}, value...), nil
	}
	return nil, disk.ErrNotFound
}

func (s *uncompactedStore) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	end := ""
	s.values.Ascend(string(lo), func(key string, value []byte) bool {
		if s.visited++; key >= string(hi) {
			return false
		}
		end = s.endOfRange(key)
		return end == "" && (value == nil || f([]byte(key), value))
	})
	if end != "" {
		return s.Scan([]byte(end), hi, f)
	}
	return nil
}

func (s *uncompactedStore) Set(key, value []byte)   { s.write(key, append([]byte{}, value...)) }
func (s *uncompactedStore) Delete(key []byte)       { s.write(key, nil) }
func (s *uncompactedStore) SingleDelete(key []byte) { s.write(key, nil) }

func (s *uncompactedStore) write(key, value []byte) {
	s.visited++
	s.values.Set(string(key), value)
}

func (s *uncompactedStore) DeleteRange(lo, hi []byte) {
	s.visited++
	s.ranges.Set(string(hi), string(lo))
}

// meter runs the rows of a scenario on a machine, and records their work.
type meter struct {
	*Machine
	t       *testing.T
	disk    uncompactedStore
	clock   wire.Time
	rows    map[string]work
	cache   *cacheModel     // nil unless the test counts cold reads
	covered map[string]bool // the request types and the methods that have a row
}

// Pages and steps are small, so that the small state already fills them.
const meteredPageKeys, meteredDueBatch = 8, 16

// restart opens the machine. All queues are on its shard except "elsewhere", and a split moves them to shard 2.
func (m *meter) restart() {
	var err error
	config := Config{PageKeys: meteredPageKeys, ShardOf: elsewhere, NextShard: func(_ string, shard uint32) uint32 { return shard + 2 }}
	var store Store = &m.disk
	if m.cache != nil {
		store, config.PageKeys, config.IsBuffered = m.cache, 0, func([]byte) bool { return false }
	}
	if m.Machine, err = Open(store, config); err != nil {
		m.t.Fatal(err)
	}
}

// execute serves a read, or applies a command in an entry of its own.
func (m *meter) execute(req wire.Request) Result {
	if IsRead(req) {
		return m.Read(req)
	}
	limits := DefaultLimits()
	limits.DueBatch = meteredDueBatch
	m.Begin(Stamp{Time: m.clock, Limits: limits, Format: newestFormat})
	result := m.Apply(req, true)
	if m.Flush(); m.Err() != nil {
		m.t.Fatal(m.Err())
	}
	m.Changed(func(ID) {})
	return result
}

// must executes a request without recording its work.
func (m *meter) must(req wire.Request) wire.Response {
	result := m.execute(req)
	if result.Err != nil {
		m.t.Fatalf("%s: %v", req.Action(), result.Err)
	}
	return result.Response
}

// count records the work of f. A row that runs several times keeps its maximum.
func (m *meter) count(row string, f func()) {
	var before, after runtime.MemStats
	m.disk.visited = 0
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	w := m.rows[row]
	m.rows[row] = work{
		max(w.keys, m.disk.visited), max(w.allocations, after.Mallocs-before.Mallocs), max(w.bytes, after.TotalAlloc-before.TotalAlloc),
	}
}

// expectation says whether a request succeeds at first, and when it is repeated. It keeps a row from measuring the wrong path unnoticed.
type expectation [2]bool

var succeeds, succeedsOnce, fails = expectation{true, true}, expectation{true, false}, expectation{false, false}

// row counts a request and its repetition, and returns the first response.
func (m *meter) row(name string, want expectation, req wire.Request) wire.Response {
	m.t.Helper()
	m.covered[reflect.TypeOf(req).String()] = true
	var results [2]Result
	for i, name := range [...]string{name, name + ", repeated"} {
		if m.count(name, func() { results[i] = m.execute(req) }); (results[i].Err == nil) != want[i] {
			m.t.Fatalf("%s: unexpected result %+v", name, results[i])
		}
	}
	return results[0].Response
}

// query counts a method of the machine.
func (m *meter) query(method string, arguments ...any) {
	m.covered[method] = true
	f := reflect.ValueOf(m.Machine).MethodByName(method)
	var in []reflect.Value
	for i, a := range arguments {
		in = append(in, reflect.ValueOf(a).Convert(f.Type().In(i)))
	}
	m.count(method, func() { f.Call(in) })
}

// wait lets time pass at once, and counts each entry until no work is due or under way.
func (m *meter) wait(row string, seconds wire.Time) {
	m.clock += seconds * second
	for {
		m.count(row, func() { m.must(&TickCommand{}) })
		next, isSet := m.NextDue()
		if urgent, is := m.NextUrgent(); is && (!isSet || urgent < next) {
			next, isSet = urgent, true
		}
		if !isSet || next > m.clock+second {
			return
		}
		m.clock = max(m.clock, next)
	}
}
