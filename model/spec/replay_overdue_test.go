package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// The last request of each is a read. What it reads is the same until something happens by time alone.
func TestReadsShowWhatWasDueWhenTheyWereCalled(t *testing.T) {
	short := Create("q", wire.AttrMessageRetentionPeriod, "60").Req
	delayed := SendDelayed("q", "a", 10).Req
	five := []wire.Request{short}
	for range DefaultConfig.MaxInFlight {
		five = append(five, Send("q", "a").Req)
	}
	full := func(timeout int32) []wire.Request {
		return append(five[:len(five):len(five)], receiveFor("q", timeout).Req, Send("q", "b").Req, Receive("q").Req)
	}
	const long = 1_000_000
	for _, tc := range []struct {
		name  string
		reqs  []wire.Request
		later wire.Time // the call is made at that time after its place in the log, or later
		took  wire.Time // until the answer, at most
		want  model.Guarantee
	}{
		{"counters, nothing was due", []wire.Request{short, delayed, GetAttributes("q").Req}, 9000, 0, ""},
		{"counters, a delay was over", []wire.Request{short, delayed, GetAttributes("q").Req}, 10_000, 0, model.MonotonicTime},
		{"counters, a retention was not over", []wire.Request{short, Send("q", "a").Req, GetAttributes("q").Req}, 59_000, 0, ""},
		{"counters, a retention was over", []wire.Request{short, Send("q", "a").Req, GetAttributes("q").Req}, 60_000, 0, model.MonotonicTime},
		{"counters, nothing is known of the time", []wire.Request{short, delayed, GetAttributes("q").Req}, 0, 0, ""},

		{"nothing received, a delay was not over", []wire.Request{short, delayed, Receive("q").Req}, 9000, long, ""},
		{"nothing received, a delay was over", []wire.Request{short, delayed, Receive("q").Req}, 10_000, 0, model.MonotonicTime},
		{"nothing received, the retention may have been over too", []wire.Request{short, delayed, Receive("q").Req}, 10_000, 50_000, ""},
		{"nothing received, a timeout was over", []wire.Request{short, Send("q", "a").Req, receiveFor("q", 5).Req, Receive("q").Req}, 5000, 0,
			model.MonotonicTime},
		{"over the limit", full(5), 4000, long, ""},
		{"over the limit, but timeouts were over", full(5), 5000, 0, model.MonotonicTime},
		{"over the limit, but messages in flight had expired", full(70), 60_000, 0, model.MonotonicTime},
	} {
		h := sequence(tc.reqs...)
		h.Config = DefaultConfig
		last := h.Operations[len(h.Operations)-1]
		if !last.At.Read {
			t.Fatalf("%s: the last request is a command", tc.name)
		}
		if tc.later > 0 {
			h.LeaderTime = func(at int64) (earliest, latest wire.Time) {
				earliest = last.At.Time + tc.later
				return earliest, earliest + tc.took
			}
		}
		vs := Replay(h)
		if tc.want == "" && len(vs) > 0 || tc.want != "" && (len(vs) != 1 || vs[0].Guarantee != tc.want) {
			t.Errorf("%s: got %v, want guarantee %q violated", tc.name, vs, tc.want)
		}
	}
}
