package config

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/node/codec"
)

func checked(t *testing.T, args string) *Settings {
	t.Helper()
	s := New()
	if err := s.Flags.Parse(strings.Fields(args)); err != nil {
		t.Fatal(err)
	}
	if err := s.check(); err != nil {
		t.Fatalf("%s: %v", args, err)
	}
	return s
}

func TestMaxFormatMustBeServed(t *testing.T) {
	checked(t, fmt.Sprintf("--max-format %d", codec.ServedFormat))

	t.Setenv("SQSD_MAX_FORMAT", fmt.Sprintf("%d", codec.ServedFormat-1))
	_, err := parseSettings(nil)
	if text := fmt.Sprint(err); !strings.HasPrefix(text, "SQSD_MAX_FORMAT: --max-format") || !strings.Contains(text, "stop all nodes") {
		t.Errorf("got %v", err)
	}
}

// On loopback, a test server keeps its defence against DNS rebinding.
func TestTestModeImpliesOpenAccessOnlyBeyondLoopback(t *testing.T) {
	for args, want := range map[string]bool{"--test": false, "--test --listen 0.0.0.0:9324": true} {
		if got := checked(t, args).OpenAccess; got != want {
			t.Errorf("%s: open access is %t, want %t", args, got, want)
		}
	}
}

func TestListenerBeyondLoopbackWithoutAccessFlagWarnsOfAProtectedDirectory(t *testing.T) {
	s := New()
	if err := s.Flags.Parse([]string{"--listen", "0.0.0.0:9324"}); err != nil {
		t.Fatal(err)
	}
	if err := s.check(); err == nil || !strings.Contains(err.Error(), "it is still protected") {
		t.Errorf("got %v", err)
	}
}
