package config

import (
	"os"
	"strings"
	"testing"
)

func TestMachineDefaultsToHostNameExceptOnLoopback(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Skip(err)
	}
	for flags, want := range map[string]string{
		"":                              "",
		"--peer-address 127.0.0.1:7001": "",
		"--peer-address localhost:7001 --machine m":      "m",
		"--peer-address a.example:7001 --insecure-peers": host,
	} {
		s := New()
		if err := s.Flags.Parse(strings.Fields(flags)); err != nil {
			t.Fatal(err)
		}
		if err := s.check(); err != nil || s.Machine != want {
			t.Errorf("%q: machine %q, error %v; want %q", flags, s.Machine, err, want)
		}
	}
}
