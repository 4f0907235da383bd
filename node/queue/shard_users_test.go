package queue

import (
	"slices"
	"testing"

	"sqsd/node/codec"
)

func TestPutUsersKeepsNewestVersion(t *testing.T) {
	store := newMemoryStore()
	var notified []Users
	open := func() *Machine {
		m, err := Open(store, Config{Users: func(u Users) { notified = append(notified, u) }})
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	m := open()
	for _, step := range []struct{ put, has Users }{
		{Users{2, "a"}, Users{2, "a"}},
		{Users{2, "b"}, Users{2, "a"}}, // this put loses the compare-and-swap
		{Users{1, "c"}, Users{2, "a"}},
		{Users{3, "d"}, Users{3, "d"}},
	} {
		if got := applyRound(m, 1000, &PutUsersCommand{Users: step.put}).Response; *got.(*Users) != step.has {
			t.Errorf("after %v the shard has %v, want %v", step.put, got, step.has)
		}
	}
	m = open()
	for after, want := range map[uint64]Users{2: {3, "d"}, 3: {3, ""}} {
		if got := m.Read(&GetUsersCommand{After: after}).Response; *got.(*Users) != want {
			t.Errorf("GetUsers after version %d = %v, want %v", after, got, want)
		}
	}
	if want := []Users{{}, {2, "a"}, {3, "d"}, {3, "d"}}; !slices.Equal(notified, want) {
		t.Errorf("Config.Users received %v, want %v", notified, want)
	}
}

func TestAbridgedPutHasOnlyTheChange(t *testing.T) {
	stored := Users{4, "ann bob cy"}
	for document, want := range map[string]string{
		"ann bea cy": "ea", "ann bob bob cy": "bob ", "ann cy": "", "al ann bob cy": "l a", "ann bob cy di": " di", "": "", "x": "x",
	} {
		put := &PutUsersCommand{Users: Users{5, document}}
		abridged := put.Abridged(stored, codec.Format10)
		if got := abridged.AppliedTo(stored); abridged.Document != want || got != put.Users {
			t.Errorf("%q is logged as %q, want %q, and results in %v", document, abridged.Document, want, got)
		}
		if other := (Users{3, stored.Document}); abridged.AppliedTo(other) != other {
			t.Errorf("%q has changed a version that is not its base", document)
		}
		if put.Abridged(stored, codec.Format9) != put {
			t.Errorf("%q is abridged in format 9", document)
		}
	}
}
