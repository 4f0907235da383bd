package cli

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestWhyThereIsNoMoreNewsOfAChange(t *testing.T) {
	interrupted, interrupt := context.WithCancel(t.Context())
	interrupt()
	for says, c := range map[string]struct {
		ctx  context.Context
		body io.Reader
	}{
		"the server stopped":     {t.Context(), strings.NewReader(`{"text":"x"}` + "\n")},
		"interrupted":            {interrupted, iotest.ErrReader(context.Canceled)},
		"lost the connection":    {t.Context(), iotest.ErrReader(errors.New("broken"))},
		"late":                   {t.Context(), strings.NewReader(`{"end":true,"error":"late"}`)},
		"interrupted before the": {interrupted, strings.NewReader("")},
	} {
		if err := follow(c.ctx, io.Discard, c.body); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("got %v, want %q", err, says)
		}
	}
}
