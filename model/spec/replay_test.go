package spec

import (
	"slices"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// sequence returns the history of a correct server that executes the requests sequentially. Operation i is request i.
func sequence(reqs ...wire.Request) *model.History {
	w := newWorld(1, 0, false)
	w.history.Operations, w.history.Commits = w.history.Operations[:0], nil
	w.server, w.index, w.lead = newServer(DefaultConfig), 0, 0
	for _, req := range reqs {
		w.run(req)
	}
	return &w.history
}

// brokenHistory is a modification of a correct history, with the guarantee that it violates, if any.
type brokenHistory struct {
	name      string
	change    func(h *model.History)
	guarantee model.Guarantee
}

func TestReplayFindsTampering(t *testing.T) {
	sendA := Send("q", "a").Req
	sent := func() *model.History { return sequence(Create("q").Req, sendA, GetAttributes("q").Req, Purge("q").Req) }
	const creation, sending, reading, purging = 0, 1, 2, 3 // indexes of operations
	const purged = 3                                       // index of the purge's commit, which follows a tick
	for _, tc := range []brokenHistory{
		{"acknowledged send is not in the log", func(h *model.History) {
			h.Commits = slices.Delete(h.Commits, sending, sending+1)
		}, model.Durable},
		{"proposal is applied twice", func(h *model.History) {
			again := h.Commits[sending]
			again.At.Index = 99
			h.Commits = append(h.Commits, again)
		}, model.AtMostOnce},
		{"acknowledged send is proposed again", func(h *model.History) {
			again := h.Commits[sending]
			again.At.Index, again.At.Seq = 99, 99
			again.Response = &wire.SendMessageResponse{MessageID: "m99"}
			h.Commits = append(h.Commits, again)
		}, model.AtMostOnce},
		{"unknown send takes effect twice", func(h *model.History) {
			h.Operations[sending].Unknown, h.Operations[sending].At = true, nil
			again := h.Commits[sending]
			again.At.Index, again.At.Seq = 99, 99
			again.Response = &wire.SendMessageResponse{MessageID: "m99"}
			h.Commits = append(h.Commits, again)
		}, model.AtMostOnce},
		{"unrequested command takes effect",
			func(h *model.History) { h.Operations = slices.Delete(h.Operations, purging, purging+1) }, model.Linearizable},
		{"rejected request takes effect", func(h *model.History) {
			o := &h.Operations[sending]
			o.Response, o.Err, o.At = nil, wire.NoSuchQueue(), nil
		}, model.Linearizable},
		{"read is older than a command that had returned", func(h *model.History) {
			h.Operations[reading].At.Index = h.Operations[creation].At.Index
		}, model.Linearizable},
		{"read's response does not match its position", func(h *model.History) {
			h.Operations[reading].Response = &wire.GetQueueAttributesResponse{}
		}, model.Linearizable},
		{"read delivers a message", func(h *model.History) {
			o := &h.Operations[reading]
			o.Request, o.Response = Receive("q").Req, &wire.ReceiveMessageResponse{Messages: []wire.Message{{MessageID: "m1"}}}
		}, model.ExclusiveDelivery},
		{"change is not in the log", func(h *model.History) {
			h.Operations[purging].At.Read = true
			h.Commits = slices.Delete(h.Commits, purged, purged+1)
		}, model.Durable},
		{"client's response differs from the state machine's", func(h *model.History) {
			h.Operations[sending].Response = &wire.SendMessageResponse{MessageID: "m2"}
		}, model.Linearizable},
		{"logged request differs from the client's", func(h *model.History) {
			h.Commits[sending].Request = Send("q", "A").Req
		}, model.NoSilentCorruption},
		{"two requests share one command", func(h *model.History) { h.Operations[purging].At = h.Operations[sending].At }, model.Linearizable},
		{"operation's position differs from its command's", func(h *model.History) {
			at := *h.Operations[sending].At
			at.Time++
			h.Operations[sending].At = &at
		}, model.Linearizable},
		{"commands are applied out of order", func(h *model.History) { h.Commits[1], h.Commits[2] = h.Commits[2], h.Commits[1] },
			model.AtMostOnce},
		{"time goes backwards in the log", func(h *model.History) { h.Commits[sending].At.Time = 0 }, model.MonotonicTime},
		{"state machine violates the specification", func(h *model.History) { h.Commits[purged].Err = wire.NoSuchQueue() }, model.Linearizable},

		{"nothing is changed", func(*model.History) {}, ""},
		{"unknown send took effect", func(h *model.History) {
			h.Operations[sending].Unknown, h.Operations[sending].At, h.Operations[sending].Response = true, nil, nil
		}, ""},
		{"unknown send did not take effect", func(h *model.History) {
			h.Operations = append(h.Operations, model.Operation{ID: 9, Call: 1, Return: model.Never, Request: Send("q", "b").Req, Unknown: true})
		}, ""},
		{"response without a position", func(h *model.History) { h.Operations[sending].At = nil }, ""},
		{"command that was rejected as unavailable", func(h *model.History) {
			c := h.Commits[sending]
			c.Request, c.Response, c.Err, c.At.Index, c.At.Seq = Send("q", "b").Req, nil, wire.Errorf(wire.ServiceUnavailable,
				""), 99, 99
			c.At.Time = h.Commits[len(h.Commits)-1].At.Time
			h.Commits = append(h.Commits, c)
		}, model.Live},
		{"read precedes a concurrent command", func(h *model.History) {
			o := &h.Operations[reading]
			o.Call, o.Return = h.Operations[purging].Call, h.Operations[purging].Return
		}, ""},
		{"long poll logs an empty receive and keeps waiting", func(h *model.History) {
			c := h.Commits[purged]
			c.Request, c.Response = Poll("q", 9).Req, &wire.ReceiveMessageResponse{}
			c.At.Index, c.At.Seq = 99, 99
			h.Commits = append(h.Commits, c)
		}, ""},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := sent()
			tc.change(h)
			WantViolation(t, Replay(h), tc.guarantee)
		})
	}
}

// fewerIfShort reduces a number of seeds for the fast suite.
func fewerIfShort(seeds uint64) uint64 {
	if testing.Short() {
		return seeds / 10
	}
	return seeds
}

func TestReplayAcceptsCorrectHistories(t *testing.T) {
	for _, k := range kinds {
		for seed := range fewerIfShort(60) {
			h := newCorruptWorld(seed, 300, seed%2 == 0, k, nil).generate()
			for _, v := range Replay(h) {
				t.Errorf("%+v, seed %d: %v", k, seed, v)
			}
		}
	}
}

func TestCheckDivergenceNamesTheViolatedGuarantee(t *testing.T) {
	h := sequence(Create("q").Req, Send("q", "a").Req, Receive("q").Req, Receive("q").Req)
	i := slices.IndexFunc(h.Commits, func(c model.Commit) bool { return c.Request.Action() == "ReceiveMessage" })
	delivery := h.Commits[i].Response.(*wire.ReceiveMessageResponse).Messages[0]
	again := model.Commit{At: h.Commits[i].At, Request: h.Commits[i].Request,
		Response: &wire.ReceiveMessageResponse{Messages: []wire.Message{delivery}}}
	again.At.Index++
	h.Commits = append(h.Commits[:i+1:i+1], model.Commit{At: again.At, Request: again.Request, Response: &wire.ReceiveMessageResponse{}})
	if v := CheckDivergence(h, &h.Commits[i+1]); v != nil {
		t.Errorf("the answer of the log: %v", v)
	}
	if v := CheckDivergence(h, &again); v == nil || v.Guarantee != model.ExclusiveDelivery || v.Message != delivery.MessageID {
		t.Errorf("a second delivery: %v, want %s violated", v, model.ExclusiveDelivery)
	}
	h.Commits[i].Err, h.Commits[i].Response = wire.NoSuchQueue(), nil
	if v := CheckDivergence(h, &again); v != nil {
		t.Errorf("behind a wrong answer: %v", v)
	}
}
