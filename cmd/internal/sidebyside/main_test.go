package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// asSuite makes the test binary run a suite in which the first test crashes.
const asSuite = "TEST_AS_SUITE"

func TestMain(m *testing.M) {
	if os.Getenv(asSuite) != "" {
		testing.Main(regexp.MatchString, []testing.InternalTest{
			{Name: "TestCrash", F: func(*testing.T) { os.Exit(3) }},
			{Name: "TestPass", F: func(*testing.T) { fmt.Println("first") }},
			{Name: "TestPassAgain", F: func(*testing.T) { fmt.Println("second") }},
		}, nil, nil)
	}
	m.Run()
}

func TestCrashIsReportedAndEveryOtherTestRunsOnce(t *testing.T) {
	t.Setenv(asSuite, "1")
	var out strings.Builder
	err := run(&out, 1, os.Args[0], nil)
	if want := "-run '^TestCrash$': exit status 3\nfirst\nsecond\n"; err == nil || out.String() != want {
		t.Errorf("got %q and error %v, want %q and an error", out.String(), err, want)
	}
}

func TestRunFlagSelectsTests(t *testing.T) {
	t.Setenv(asSuite, "1")
	for selection, want := range map[string][]string{
		"Pass":     {"^TestPass$", "^TestPassAgain$"},
		"Pass/sub": {"Pass/sub"},
		"None":     {"None"},
	} {
		if got, err := split(os.Args[0], []string{runFlag + selection}); err != nil || !slices.Equal(got, want) {
			t.Errorf("-run %s: got %q and error %v, want %q", selection, got, err, want)
		}
	}
}
