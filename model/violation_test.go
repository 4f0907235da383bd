package model

import (
	"encoding/json"
	"testing"

	"sqsd/wire"
)

func TestViolationKindIgnoresValues(t *testing.T) {
	moved := func(message string, at wire.Time, why Phrase) *Violation {
		return NewViolation(ByReplay, AtomicMoves, "q", message, "delivered at %d, but %v", at, why)
	}
	one := moved("m1", 5, NewPhrase("it is in queue %s", "p"))
	if same := moved("m2", 7, NewPhrase("it is in queue %q", "r")); one.Kind() != same.Kind() {
		t.Errorf("the kinds %q and %q differ only by values", one.Kind(), same.Kind())
	}
	if other := moved("m1", 5, NewPhrase("it was purged")); one.Kind() == other.Kind() {
		t.Errorf("two reasons are of the one kind %q", one.Kind())
	}
	if want := "G7 delivered at …, but it is in queue …"; one.Kind() != want {
		t.Errorf("the kind is %q, want %q", one.Kind(), want)
	}
}

func TestViolationJSONRoundTrip(t *testing.T) {
	sent := NewViolation(ByReplay, FinalDelete, "q", "m", "%q is delivered at %v (%04d), but %v", "body", TrueTime(5), 7,
		NewPhrase("operation %d deleted it at %v", 3, Location{Shard: 1, Index: 4})).By(3, 4).Of("DelaySeconds")
	sent.At(&Position{Shard: 1, Index: 9, Sub: 2})
	text, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	var got Violation
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	const want = `G3 violated, queue q, message m: "body" is delivered at 0.000000005 s (0007), but operation 3 deleted it at index 4.0 ` +
		`of shard 1 (index 9.2 of shard 1) (operations [3 4])`
	if sent.Error() != want || got.Error() != want {
		t.Errorf("sent\n%v\nreceived\n%v\nwant\n%s", sent, &got, want)
	}
	if got.Kind() != sent.Kind() || *got.Location != *sent.Location || got.Attribute != sent.Attribute {
		t.Errorf("%+v was sent, %+v received", sent, got)
	}
}
