package load

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestCompareAlternatesSidesAndRatesFirstAgainstBaselines(t *testing.T) {
	var order []string
	side := func(name string, rates ...float64) Side {
		return Side{name, func(_ context.Context, round int) (Report, error) {
			order = append(order, name)
			return Report{MessagesPerSecond: rates[round], Messages: 100, ServerCPUSeconds: 0.005,
				BodyBytes: 10, ServerBytesWritten: 2000, ServerBytesAllocated: 7500,
				Errors: map[string]int64{"X": 1}, Tally: &Tally{Lost: 2, Foreign: 9},
				Latencies: map[operation]Latency{"send": {P50: 10, P99: 20}}}, nil
		}}
	}
	all, err := Compare(t.Context(), 3, func(string) {}, Throughput, side("a", 10, 20, 30), side("b", 20, 20, 20), side("c", 5, 5, 5))
	if err != nil {
		t.Fatal(err)
	}
	if turns := strings.Join(order, ""); turns != "abccbaabc" {
		t.Errorf("order %s", turns)
	}
	got := all[0]
	if second := all[1]; second.Against != "c" || !slices.Equal(second.Ratios, []float64{2, 4, 6}) {
		t.Errorf("got %+v", second)
	}
	a := Summary{MessagesPerSecond: 20, P50: 10, P99: 20, ServerCPU: 50, Written: 2, Allocated: 7.5, Faults: 9}
	if got.Against != "b" || !slices.Equal(got.Ratios, []float64{0.5, 1, 1.5}) || got.This != a || got.That != a {
		t.Errorf("got %+v", got)
	}
	const row = "| 1 | x | 20 | 0.01 / 0.02 | 50 |  | 2.0 / 7.5 | b, 20/s, 0.01 / 0.02 ms, 50 µs | **1.00** (0.50 – 1.50), 18 faults |\n"
	if got := got.Row(1, "x"); got != row {
		t.Errorf("got  %s\nwant %s", got, row)
	}
}

func TestRateLimitedRunsCompareLatency(t *testing.T) {
	side := func(p50 int64) Side {
		return Side{"", func(context.Context, int) (Report, error) {
			return Report{Rate: 5, MessagesPerSecond: 5, Latencies: map[operation]Latency{"dwell": {P50: p50}}}, nil
		}}
	}
	got, err := Compare(t.Context(), 1, func(string) {}, Throughput, side(100), side(200))
	if err != nil || got[0].Ratios[0] != 2 {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestMedianLatencyIgnoresThroughput(t *testing.T) {
	side := func(rate float64, p50 int64) Side {
		return Side{"", func(context.Context, int) (Report, error) {
			return Report{MessagesPerSecond: rate, Latencies: map[operation]Latency{opSend: {P50: p50}}}, nil
		}}
	}
	got, err := Compare(t.Context(), 1, func(string) {}, MedianLatency, side(900, 200), side(10, 100))
	if err != nil || got[0].Ratios[0] != 0.5 {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestCompareErrorNamesFailedSide(t *testing.T) {
	broken := Side{"broken", func(context.Context, int) (Report, error) { return Report{}, errors.New("no disk") }}
	if _, err := Compare(t.Context(), 1, func(string) {}, Throughput, broken, broken); err == nil || err.Error() != "broken: no disk" {
		t.Errorf("got %v", err)
	}
}

func TestMedian(t *testing.T) {
	for _, test := range []struct {
		values []float64
		want   float64
	}{{[]float64{7}, 7}, {[]float64{9, 1}, 5}, {[]float64{9, 1, 2}, 2}, {[]float64{4, 1, 3, 2}, 2.5}} {
		if got := Median(test.values); got != test.want {
			t.Errorf("median of %v is %v, want %v", test.values, got, test.want)
		}
	}
}

func TestNumbersAreRoundedAndGrouped(t *testing.T) {
	for rated, want := range map[float64]string{999.9: "1,000", 1234: "1,230", 12_345: "12,300", 1_234_567: "1,230,000", 7: "7"} {
		if got := rounded(rated); got != want {
			t.Errorf("%v is written %s, want %s", rated, got, want)
		}
	}
}
