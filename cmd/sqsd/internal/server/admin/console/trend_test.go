package console

import "testing"

func TestTrendStoresOnlyChangesAndReturnsAllSamples(t *testing.T) {
	var kept trend
	for at := uint32(1); at <= 300; at++ {
		s := sample{at, counts{queueVisible: 7}}
		if at > 290 {
			s.of[queueSent], s.of[queueVisible] = 10*(at-290), 3
		}
		kept.add(s)
	}
	if len(kept) > 11 {
		t.Errorf("%d samples are kept of eleven that differ", len(kept))
	}
	all := kept.all(300)
	if len(all) != trendSamples || all[0].of[queueVisible] != 7 || all[len(all)-1] != (sample{300, counts{queueVisible: 3, queueSent: 100}}) {
		t.Errorf("%d samples, first %+v, last %+v", len(all), all[0], all[len(all)-1])
	}
	if sent, deleted := queueSent.latestRate(all), queueDeleted.latestRate(all); sent != 2 || deleted != 0 {
		t.Errorf("%v sent and %v deleted a second, want 2 and 0", sent, deleted)
	}
	if sent := queueSent.latestRate(kept.all(310)); sent != 0 {
		t.Errorf("%v sent a second in a queue that rests", sent)
	}
}

func TestTrendSizeIsBounded(t *testing.T) {
	var kept trend
	for at := uint32(1); at <= 1000; at++ {
		kept.add(sample{at, counts{queueVisible: at % 100, queueSent: at * 1000}})
	}
	if all := kept.all(1000); len(all) != trendSamples || all[0].of[queueSent] != 881_000 || len(kept) > trendSamples {
		t.Errorf("%d samples from %+v on, %d are kept", len(all), all[0], len(kept))
	}
}
