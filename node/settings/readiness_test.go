package settings

import (
	"errors"
	"testing"
)

func TestANodeThatRejectsClientsIsUnreadyWhileAPeerServesThem(t *testing.T) {
	trusting := right
	trusting.TrustForwarded = true
	for _, x := range []struct {
		own  Settings
		want error
	}{
		{withProfiles(), errLacksProfile}, {withProfiles("shop:2"), errLacksProfile}, {trusting, errForwarded},
		{withProfiles("mine:1", "shop:1"), nil},
	} {
		c := startCluster(t, right, right, x.own)
		if got, peer := c.up[3].Ready(), c.up[1].Ready(); !errors.Is(got, x.want) || peer != nil {
			t.Errorf("got %v, want %v; the peer returned %v", got, x.want, peer)
		}
		delete(c.up, 1)
		delete(c.up, 2)
		if c.run(); c.up[3].Ready() != nil {
			t.Errorf("the last node is unready: %v", c.up[3].Ready())
		}
	}
}

func TestNodesThatEachLackAProfileAreNotAllUnready(t *testing.T) {
	all := withProfiles("a:1", "b:1", "c:1")
	c := startCluster(t, all, all, all)
	for id, a := range c.up {
		a.Configure(func(own *Local) { own.Profiles = [][]string{{"a:1", "b:1"}, {"a:1", "c:1"}, {"b:1", "c:1"}}[id-1] })
		if c.run(); c.up[1].Ready() != nil && c.up[2].Ready() != nil && c.up[3].Ready() != nil {
			t.Fatal("no node is ready")
		}
	}
}
