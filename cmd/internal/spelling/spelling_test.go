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

func TestShortNamesAllowFewerEditsInAMisspelling(t *testing.T) {
	for word, want := range map[string]string{
		"ID": "id", "pid": "", "tests": "test", "host": "", "acces": "access", "accses": "access", "peer": "peers", "ports": "",
		"tls-certs": "tls-cert", "queue": "queues", "queue-url": "",
	} {
		if got := Meant(word, []string{"id", "test", "access", "peers", "tls-cert", "queues"}); got != want {
			t.Errorf("%s: got %q, want %q", word, got, want)
		}
	}
}
