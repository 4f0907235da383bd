package queue

import "testing"

func TestPutNodesKeepsNewestVersion(t *testing.T) {
	store := newMemoryStore()
	m, err := Open(store, Config{})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ put, has Nodes }{
		{Nodes{1, "a"}, Nodes{1, "a"}},
		{Nodes{1, "b"}, Nodes{1, "a"}}, // this put loses the compare-and-swap
		{Nodes{2, "c"}, Nodes{2, "c"}},
	} {
		if got := applyRound(m, 1000, &PutNodesCommand{Nodes: step.put}).Response; *got.(*Nodes) != step.has {
			t.Errorf("after %v the shard has %v, want %v", step.put, got, step.has)
		}
	}
	if m, err = Open(store, Config{}); err != nil {
		t.Fatal(err)
	}
	if got := m.Read(&GetNodesCommand{}).Response; *got.(*Nodes) != (Nodes{2, "c"}) {
		t.Errorf("after a restart the registry is %v", got)
	}
}
