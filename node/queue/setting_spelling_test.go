package queue

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func TestSpellingIsStoredOnlyWhereItCannotHarm(t *testing.T) {
	for _, c := range []struct {
		format      codec.Format
		typed, want string
	}{
		{codec.Format7, "500MB", "500000000"},
		{codec.Format8, "500MB", "500000000"},
		{codec.Format9, "500MB", "500MB"},
		{codec.Format9, "600MB", "500000000"},
	} {
		req := &wire.TagQueueRequest{
			Tags:     wire.Pairs{{Name: wire.SizeLimitTag, Value: "500000000"}},
			Spelling: wire.Pairs{{Name: wire.SizeLimitTag, Value: c.typed}},
		}
		Downgrade(req, c.format)
		if got := req.Tags[0].Value; got != c.want {
			t.Errorf("format %d stores %s as %s, want %s", c.format, c.typed, got, c.want)
		}
	}
}
