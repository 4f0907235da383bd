package cluster

import "testing"

func TestClusterIDIsStable(t *testing.T) {
	const want = "ca78a26c810ece14f77cc2ee1bf13f30"
	if got := New(Peers{1: "a:1", 2: "b:2", 3: "c:3"}, 8).String(); got != want {
		t.Errorf("got cluster ID %s, want %s: nodes of different releases would reject each other", got, want)
	}
}

func FuzzParsePeers(f *testing.F) {
	f.Add("1=a:1,2=b:2")
	f.Add("=,")
	f.Fuzz(func(t *testing.T, value string) {
		list, err := ParsePeers(value)
		if err != nil {
			return
		}
		again, err := ParsePeers(list.String())
		if err != nil || again.String() != list.String() {
			t.Errorf("%q was read as %s, which is read as %s, %v", value, list, again, err)
		}
	})
}

func TestSameAddress(t *testing.T) {
	for _, other := range []string{"A.example.org:9325", "a.example.org.:9325", "a.example.org:09325"} {
		if !SameAddress("a.example.org:9325", other) {
			t.Errorf("%s does not match its canonical form", other)
		}
	}
	if !SameAddress("[::1]:1", "[0:0:0:0:0:0:0:1]:1") || SameAddress("a:1", "a:2") || SameAddress("a:1", "b:1") {
		t.Error("SameAddress must match equivalent IPv6 addresses, and distinguish hosts and ports")
	}
}
