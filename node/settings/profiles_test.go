package settings

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func withProfiles(profiles ...string) Settings {
	s := right
	s.Profiles = profiles
	return s
}

func wantValid(t *testing.T, v *View, want ...string) {
	t.Helper()
	if got := v.ValidProfiles(); !slices.Equal(got, want) {
		t.Errorf("the valid profiles are %q, want %q", got, want)
	}
}

func viewOf(own Settings, r Record) *View {
	a := &Agreement{own: Local{Settings: own}, record: r}
	a.publish()
	return a.View()
}

func TestProfileUnknownToClusterIsValidOnlyLocally(t *testing.T) {
	for _, peers := range [][]Settings{{right}, {right, right}} {
		c := startCluster(t, append([]Settings{withProfiles("mine:1", "shop:1")}, peers...)...)
		wantValid(t, c.up[1].View(), "shop:1", "mine:1")
		wantValid(t, c.up[2].View(), "shop:1")
		if got := c.up[1].View().Mismatches(); got != nil {
			t.Errorf("got the mismatches %q", got)
		}
	}
}

func TestStaleCredentialsFileDoesNotRestoreRevokedProfile(t *testing.T) {
	stale := withProfiles("old:1", "shop:0")
	c := startCluster(t, stale, stale, stale)
	c.restart(1, right)
	c.restart(2, right)
	for _, own := range []Settings{stale, withProfiles("old:2", "shop:1"), withProfiles("shop:2")} {
		clear(c.up)
		c.restart(3, own)
		c.restart(1, right)
		if wantValid(t, c.up[3].View(), "shop:1"); len(c.up[3].View().Mismatches()) != 1 {
			t.Errorf("the profiles %q are not reported", own.Profiles)
		}
	}
}

func TestMajorityCanRestoreARevokedProfile(t *testing.T) {
	c := startCluster(t, right, right, right)
	for _, own := range []Settings{withProfiles(), right} {
		c.restart(1, own)
		c.restart(2, own)
		wantValid(t, c.up[3].View(), own.Profiles...)
	}
}

func TestSingleNodeProfilesStayValidLocallyAfterOthersJoin(t *testing.T) {
	first, joined := right.values(), withProfiles().values()
	wantValid(t, viewOf(right, Record{}.tally([]Values{first}, 1, nil).tally([]Values{first, joined, joined}, 3, nil)), "shop:1")
}

func TestRecordForgetsTheOldestRevokedKey(t *testing.T) {
	var many []string
	for i := range maxRevoked {
		many = append(many, fmt.Sprintf("key%d:1", i))
	}
	var r Record
	for _, own := range []Settings{right, withProfiles(many...), withProfiles()} {
		r = r.tally([]Values{own.values(), own.values()}, 3, nil)
	}
	if got := strings.Fields(r.Values[revokedName]); len(got) != maxRevoked || slices.Contains(got, keyDigest("shop:1")) {
		t.Errorf("the record has %d revoked keys, want the latest %d", len(got), maxRevoked)
	}
}

func TestEmptyVoteDoesNotRemoveProfilesOrKeys(t *testing.T) {
	lacking := withProfiles()
	lacking.Keys = []string{"a"}
	r := Record{}.tally([]Values{right.values(), right.values()}, 3, nil)
	for _, second := range []Values{lacking.values(), {}} {
		got := wrong.with(r.tally([]Values{right.values(), second, {}}, 3, nil).Values)
		if !slices.Equal(got.Profiles, right.Profiles) || !slices.Equal(got.Keys, right.Keys) {
			t.Errorf("the cluster has the profiles %q and the keys %q", got.Profiles, got.Keys)
		}
	}
}
