package spelling

import "testing"

func TestOnlySimilarNamesAreSuggested(t *testing.T) {
	const orders = " (did you mean -orders?)"
	for wrong, want := range map[string]string{
		"odrers": orders, "ORDERS": orders, "xorderss": orders, "oders": orders, "odrerz": "", "job": " (did you mean -jobs or -jobs.fifo?)",
	} {
		if got := DidYouMean("-", wrong, []string{"jobs", "jobs.fifo", "orders"}); got != want {
			t.Errorf("%s: got %q, want %q", wrong, got, want)
		}
	}
}
