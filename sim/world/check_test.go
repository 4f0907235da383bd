package world

import (
	"testing"
	"time"

	"sqsd/model"
	"sqsd/wire"
)

func TestEffectTimeMustBeWithinClockSkewOfCall(t *testing.T) {
	const second = int64(time.Second)
	for _, c := range []struct {
		name    string
		at      wire.Time // ms after the start; the request is sent at 10 s and returns at 11 s
		read    bool
		strayed bool
		want    model.Guarantee
	}{
		{"between request and response", 10_500, false, false, ""},
		{"before the call, within the clock bound", 9_900, false, false, ""},
		{"long before the call", 9_500, false, false, model.MonotonicTime},
		{"long after the response", 11_500, false, false, model.MonotonicTime},
		{"a read long before the call", 9_500, true, false, ""},
		{"a read long after the response", 11_500, true, false, model.MonotonicTime},
		{"a clock was wrong", 9_500, false, true, ""},
		{"beyond the skew allowed for a leader", 9_000, false, true, model.MonotonicTime},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := quietPlan(1, 3)
			plan.clock = clockPlan{maxSkew: 500 * time.Millisecond, skew: 100 * time.Millisecond}
			w := newWorld(plan, Options{})
			w.faults.hadWrongClock = c.strayed
			op := &operation{}
			op.Request, op.Call, op.Return = &wire.DeleteQueueRequest{}, 10*second, 11*second
			op.At = &model.Position{Time: Epoch + c.at, Read: c.read}
			w.clients.history = append(w.clients.history, op)
			v := wrongEffectTime(w)
			if (v == nil && c.want != "") || (v != nil && v.Guarantee != c.want) {
				t.Errorf("got %v, want invariant %q broken", v, c.want)
			}
		})
	}
}
