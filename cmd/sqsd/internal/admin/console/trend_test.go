package console

import "testing"

func TestATrendKeepsWhatChangesAndTellsAll(t *testing.T) {
	var kept trend
	for at := uint32(1); at <= 300; at++ {
		s := sample{at: at, visible: 7}
		if at > 290 {
			s.sent, s.visible = 10*(at-290), 3
		}
		kept.add(s)
	}
	if len(kept) > 11 {
		t.Errorf("%d samples are kept of eleven that differ", len(kept))
	}
	all := kept.all(300)
	if len(all) != trendSamples || all[0].visible != 7 || all[len(all)-1] != (sample{at: 300, visible: 3, sent: 100}) {
		t.Errorf("%d samples, first %+v, last %+v", len(all), all[0], all[len(all)-1])
	}
	if sent, deleted := ratesOf(all); sent != 2 || deleted != 0 {
		t.Errorf("%v sent and %v deleted a second, want 2 and 0", sent, deleted)
	}
	if sent, _ := ratesOf(kept.all(310)); sent != 0 {
		t.Errorf("%v sent a second in a queue that rests", sent)
	}
}

func TestATrendBoundsWhatItKeeps(t *testing.T) {
	var kept trend
	for at := uint32(1); at <= 1000; at++ {
		kept.add(sample{at: at, visible: at % 100, sent: at * 1000})
	}
	if all := kept.all(1000); len(all) != trendSamples || all[0].sent != 881_000 || len(kept) > trendSamples {
		t.Errorf("%d samples from %+v on, %d are kept", len(all), all[0], len(kept))
	}
}
