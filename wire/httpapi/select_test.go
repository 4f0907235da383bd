package httpapi

import (
	"strings"
	"testing"

	"sqsd/wire"
)

func TestSelectAttributes(t *testing.T) {
	all := wire.MessageAttributes{{Name: "All2"}, {Name: "col"}, {Name: "col.r"}, {Name: "color"}, {Name: "size"}}
	for _, c := range []struct{ requested, want string }{
		{"", ""},
		{"All", "All2 col col.r color size"},
		{".*", "All2 col col.r color size"},
		{"*", "All2 col col.r color size"},
		{"col.*", "col col.r color"},
		{"col", "col"},
		{"size col", "col size"},
		{"col*", ""},
		{"COLOR", ""},
		{"no!such$name size", "size"},
	} {
		var got []string
		for _, a := range selectAttributes(all, strings.Fields(c.requested)) {
			got = append(got, a.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("asked for %q: got %q, want %q", c.requested, got, c.want)
		}
	}
}

func TestSelectPairsUnion(t *testing.T) {
	all := wire.Pairs{{Name: "SenderId", Value: "s"}, {Name: "SentTimestamp", Value: "1"}, {Name: "X", Value: "y"}}
	for _, c := range []struct {
		old, new wire.Names
		want     string
	}{
		{nil, nil, ""},
		{wire.Names{"SenderId"}, nil, "SenderId"},
		{wire.Names{"SenderId"}, wire.Names{"SentTimestamp", "SenderId"}, "SenderId SentTimestamp"},
		{wire.Names{"SequenceNumber"}, wire.Names{"X"}, "X"},
		{nil, wire.Names{"All"}, "SenderId SentTimestamp X"},
		{wire.Names{"All"}, wire.Names{"X"}, "SenderId SentTimestamp X"},
	} {
		var got []string
		for _, p := range selectPairs(all, c.old, c.new) {
			got = append(got, p.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("asked for %q and %q: got %q, want %q", c.old, c.new, got, c.want)
		}
	}
}
