package sessions

import "testing"

func TestReorderedFrameDoesNotReviveEvictedCall(t *testing.T) {
	seen := Session[any]{calls: map[uint64]any{500: nil}}
	seen.Forget(1000, nil)
	if seen.Forget(400, nil); !seen.Has(500) || len(seen.calls) > 0 {
		t.Errorf("got %+v, want call 500 to be forgotten but still ignored", seen)
	}
}

func TestOldPeerSessionsAreCompactedButStillIgnoreDuplicateCalls(t *testing.T) {
	var table Table[any]
	table.Start(1)
	const boots, calls = 10, 100
	for boot := range uint64(boots) {
		for id := range uint64(calls) {
			table.Latest(2, boot).End(id)
		}
	}
	records := 0
	for boot := range uint64(boots) {
		seen := table.Latest(2, boot)
		if records += len(seen.calls); !seen.Has(0) || !seen.Has(calls-1) || seen.Has(calls) {
			t.Errorf("boot %d: got %+v, want exactly the first %d calls to be ignored", boot, seen, calls)
		}
	}
	if records != detailedSessions*calls {
		t.Errorf("%d records remain, want %d", records, detailedSessions*calls)
	}
}
