package replica

import (
	"math"
	"strings"
	"testing"

	"sqsd/node/queue"
)

func putUsers(version uint64, document string) *queue.PutUsersCommand {
	return &queue.PutUsersCommand{Users: queue.Users{Version: version, Document: document}}
}

func TestLogGrowsByTheChangeOfUsers(t *testing.T) {
	w := newWorld(t, 1)
	r := w.replicas[0]
	half := strings.Repeat("u", 10_000)
	w.do(r, putUsers(1, half+half))

	before := r.log.Last()
	put := putUsers(2, half+"new"+half)
	w.do(r, put)
	if got := r.machine.Users(); got != put.Users {
		t.Errorf("the shard has %d bytes as version %d, want the new document", len(got.Document), got.Version)
	}

	entries, err := r.log.Read(before+1, before+2, math.MaxUint64)
	if err != nil {
		t.Fatal(err)
	}
	if size := len(entries[0].GetData()); size > 200 {
		t.Errorf("a change of 3 bytes has an entry of %d bytes", size)
	}
}

func TestPutOfUsersBehindAnotherTakesEffect(t *testing.T) {
	w := newWorld(t, 1)
	r := w.replicas[0]
	w.do(r, putUsers(1, "ann"))

	submit(r, putUsers(2, "ann bob"))
	last := putUsers(3, "ann bob cy")
	w.do(r, last)
	if got := r.machine.Users(); got != last.Users {
		t.Errorf("the shard has %v, want %v", got, last.Users)
	}
}
