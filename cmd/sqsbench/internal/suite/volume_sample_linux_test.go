package suite

import (
	"io"
	"testing"
	"time"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/wire"
)

func TestSampleFailsOnElectionOrUnknownOutcome(t *testing.T) {
	unavailable := func(text string) func(*sample) {
		return func(s *sample) { s.failures.add(&client.Error{Status: 503, Text: text}) }
	}
	for name, test := range map[string]struct {
		event func(*sample)
		fails bool
	}{
		"rejection":         {unavailable(wire.ReasonUnsupportedFilter.Err("cause").Text), false},
		"unlisted 503":      {unavailable("no backend"), true},
		"broken connection": {func(s *sample) { s.failures.add(io.EOF) }, true},
		"election":          {func(s *sample) { s.elections = []string{"0"} }, true},
		"restart":           {func(s *sample) { s.elections, s.restart = []string{"0"}, time.Second }, false},
	} {
		s := &sample{report: load.Report{MessagesPerSecond: 1}}
		test.event(s)
		if err := s.verdict(); (err != nil) != test.fails {
			t.Errorf("%s: the verdict is %v, want failure: %v", name, err, test.fails)
		}
	}
}
