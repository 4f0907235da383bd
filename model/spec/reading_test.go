package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestStatisticsReadingsMustBeExact(t *testing.T) {
	h := sequence(Create("q").Req, Send("q", "abc").Req, Send("q", "d").Req, ReceiveMax("q", 1).Req)
	last := h.Commits[len(h.Commits)-1].At
	right := func() *model.Reading {
		f := model.Status{Visible: 1, InFlight: 1, Statistics: model.Statistics{Sent: 2, SentBytes: 4, Received: 1}}
		q := model.QueueReading{Name: "q", Status: f, Next: 3, Oldest: h.Commits[1].At.Time, Retention: 345_600_000, Bytes: 4}
		at := model.Position{Index: last.Index, Read: true, Time: last.Time}
		return &model.Reading{Node: 1, At: at, Sum: f, Queues: []model.QueueReading{q}}
	}
	for name, c := range map[string]struct {
		change func(*model.Reading)
		want   model.Guarantee
	}{
		"correct":                       {func(*model.Reading) {}, ""},
		"wrong queue counter":           {func(r *model.Reading) { r.Queues[0].Received = 2 }, model.Linearizable},
		"wrong total":                   {func(r *model.Reading) { r.Sum.Visible = 2 }, model.Linearizable},
		"wrong oldest send time":        {func(r *model.Reading) { r.Queues[0].Oldest++ }, model.Linearizable},
		"wrong size":                    {func(r *model.Reading) { r.Queues[0].Bytes = 7 }, model.Linearizable},
		"queue is missing":              {func(r *model.Reading) { r.Queues = nil }, model.Linearizable},
		"task that was never started":   {func(r *model.Reading) { r.Tasks = make([]wire.MoveTaskResult, 1) }, model.Linearizable},
		"position precedes the receive": {func(r *model.Reading) { r.At.Index-- }, model.Linearizable},
	} {
		t.Run(name, func(t *testing.T) {
			r := right()
			c.change(r)
			h.Readings = []model.Reading{*r}
			WantViolation(t, Replay(h), c.want)
		})
	}
}
