package config

import (
	"strings"
	"testing"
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
