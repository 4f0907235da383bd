package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// Each case ends with a read, whose correct result changes only with the passage of time.
func TestReadsReflectTimersDueAtCallTime(t *testing.T) {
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
		later wire.Time // minimum time from the read's log position to its call
		took  wire.Time // maximum time from the call to the response
		want  model.Guarantee
	}{
		{"counters, nothing was due", []wire.Request{short, delayed, GetAttributes("q").Req}, 9000, 0, ""},
		{"counters, delay had ended", []wire.Request{short, delayed, GetAttributes("q").Req}, 10_000, 0, model.MonotonicTime},
		{"counters, retention had not ended", []wire.Request{short, Send("q", "a").Req, GetAttributes("q").Req}, 59_000, 0, ""},
		{"counters, retention had ended", []wire.Request{short, Send("q", "a").Req, GetAttributes("q").Req}, 60_000, 0, model.MonotonicTime},
		{"counters, leader time is unknown", []wire.Request{short, delayed, GetAttributes("q").Req}, 0, 0, ""},

		{"empty receive, delay had not ended", []wire.Request{short, delayed, Receive("q").Req}, 9000, long, ""},
		{"empty receive, delay had ended", []wire.Request{short, delayed, Receive("q").Req}, 10_000, 0, model.MonotonicTime},
		{"empty receive, retention may also have ended", []wire.Request{short, delayed, Receive("q").Req}, 10_000, 50_000, ""},
		{"empty receive, timeout had expired", []wire.Request{short, Send("q", "a").Req, receiveFor("q", 5).Req, Receive("q").Req}, 5000, 0,
			model.MonotonicTime},
		{"over the limit", full(5), 4000, long, ""},
		{"over the limit, but timeouts had expired", full(5), 5000, 0, model.MonotonicTime},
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
		if (tc.want == "" && len(vs) > 0) || (tc.want != "" && (len(vs) != 1 || vs[0].Guarantee != tc.want)) {
			t.Errorf("%s: got %v, want guarantee %q violated", tc.name, vs, tc.want)
		}
	}
}
