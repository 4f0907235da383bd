package queuecmd

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestPairsSplitAtFirstEqualsSign(t *testing.T) {
	for text, want := range map[string]pairs{
		"kind=x":                    {"kind": "x"},
		"a=1,b=2":                   {"a": "1", "b": "2"},
		"url=http://x/?a=1,b=2":     {"url": "http://x/?a=1,b=2"},
		`say="a, b"`:                {"say": `"a, b"`},
		`order={"id":1,"to":"a=b"}`: {"order": `{"id":1,"to":"a=b"}`},
		`"note=a,b=c"`:              {"note": "a,b=c"},
		"note=one\ntwo=2\n":         {"note": "one\ntwo=2\n"},
	} {
		got := pairs{}
		if err := got.Set(text); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s is read as %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"kind", "=x", ""} {
		if err := (pairs{}).Set(text); err == nil || !strings.Contains(err.Error(), "must have the form name=value") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestQueueAttributesAcceptUnits(t *testing.T) {
	got := resourceAttributes{pairs{}}
	if err := got.Set("MessageRetentionPeriod=7d,DelaySeconds=5,MaximumMessageSize=256KiB"); err != nil {
		t.Fatal(err)
	}
	if want := (pairs{"MessageRetentionPeriod": "604800", "DelaySeconds": "5", "MaximumMessageSize": "262144"}); !maps.Equal(got.pairs, want) {
		t.Errorf("got %v, want %v", got.pairs, want)
	}
	for text, says := range map[string]string{
		"MaximumMessageSize=262.144": "ambiguous", "MessageRetentionPeriod=120.000s": "ambiguous", "VisibilityTimeout=1M": "ambiguous",
		"DelaySeconds=1500ms": "whole number of seconds",
	} {
		if err := got.Set(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %s", text, err, says)
		}
	}
}

func TestFlagsNamedInErrorsExist(t *testing.T) {
	var all []*cobra.Command
	for _, group := range Commands("") {
		all = append(all, group.Commands()...)
	}
	for flag := range flagParameters {
		if !slices.ContainsFunc(all, func(c *cobra.Command) bool { return c.Flag(flag) != nil }) {
			t.Errorf("flagParameters: no command has --%s", flag)
		}
	}
}

func TestDelayIsSecondsOrADuration(t *testing.T) {
	for text, want := range map[string]delaySeconds{"5": 5, "5s": 5, "1m30s": 90} {
		var got delaySeconds
		if err := got.Set(text); err != nil || got != want {
			t.Errorf("%s: got %d (%v), want %d", text, got, err, want)
		}
	}
}
