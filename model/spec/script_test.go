package spec

import (
	"errors"
	"testing"

	"sqsd/model"
	"sqsd/model/internal/describe"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// testCase is a sequence of steps for the specification. All but the last must be valid. The last violates the guarantee broken, if set.
type testCase struct {
	name   string
	steps  []Exchange
	broken model.Guarantee
}

// at sets the time of steps, in ms.
func at(t wire.Time, steps ...Exchange) []Exchange {
	for i := range steps {
		steps[i].At = t
	}
	return steps
}

func story(parts ...[]Exchange) (all []Exchange) {
	for _, p := range parts {
		all = append(all, p...)
	}
	return all
}

func runCases(t *testing.T, cases []testCase) {
	t.Helper()
	runShardCases(t, DefaultConfig, cases)
}

func runShardCases(t *testing.T, config model.Config, cases []testCase) {
	t.Helper()
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			shards, b := newCluster(config), NewLedger()
			for i, st := range tc.steps {
				err := runStep(&st, shards.Spec(st.Shard), b)
				var want model.Guarantee
				if i == len(tc.steps)-1 {
					want = tc.broken
				}
				if got := guaranteeOf(err); got != want {
					t.Fatalf("step %d, %s: got %v, want guarantee %q violated", i, describe.Request(st.Req), err, want)
				}
			}
		})
	}
}

func runStep(st *Exchange, s *Spec, b *Ledger) error {
	resp, err := st.Respond(b, st.At)
	return s.Step(st.At, st.Req, resp, err)
}

func guaranteeOf(err error) model.Guarantee {
	var v *model.Violation
	if errors.As(err, &v) {
		return v.Guarantee
	}
	return ""
}

func receiveFor(queue string, timeout int32) Exchange {
	return Exchange{Req: &wire.ReceiveMessageRequest{QueueRef: Ref(queue), VisibilityTimeout: wire.Int(timeout),
		MaxNumberOfMessages: wire.Int(10)}}
}

func release(queue string, handles ...string) Exchange {
	return Exchange{Req: &model.Release{QueueName: queue, Handles: handles}}.OK()
}

func tick() Exchange { return Exchange{Req: &model.Tick{}}.OK() }
