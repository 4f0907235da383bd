package cli

import (
	"context"
	"io"
	"regexp"
	"strings"
	"testing"
)

func TestVersionFlagPrintsWithoutStartingServer(t *testing.T) {
	want := regexp.MustCompile(`^sqsd \d+\.\d+\.\d+.*; writes data format \d+, reads formats 1 to \d+\n$`)
	for _, flag := range []string{"--version", "-version"} {
		var out strings.Builder
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // a server would stop
		if code := Run(ctx, []string{flag}, &out, io.Discard); code != 0 || !want.MatchString(out.String()) {
			t.Errorf("%s exits with %d and prints %q", flag, code, &out)
		}
	}
}
