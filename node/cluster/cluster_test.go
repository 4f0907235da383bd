package cluster

import "testing"

func TestTheClusterIDIsFixed(t *testing.T) {
	const want = "ca78a26c810ece14f77cc2ee1bf13f30"
	if got := New(Peers{1: "a:1", 2: "b:2", 3: "c:3"}, 8).String(); got != want {
		t.Errorf("the id of a known cluster is %s, was %s: nodes of different versions would not talk", got, want)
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

func TestAddressesAreTheSameHoweverTheyAreWritten(t *testing.T) {
	for _, other := range []string{"A.example.org:9325", "a.example.org.:9325", "a.example.org:09325"} {
		if !SameAddress("a.example.org:9325", other) {
			t.Errorf("%s is another one", other)
		}
	}
	if !SameAddress("[::1]:1", "[0:0:0:0:0:0:0:1]:1") || SameAddress("a:1", "a:2") || SameAddress("a:1", "b:1") {
		t.Error("addresses are mixed up")
	}
}
