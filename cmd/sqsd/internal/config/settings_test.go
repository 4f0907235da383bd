package config

import (
	"strings"
	"testing"
)

func TestMemoryBudgetAcceptsCommonSpellings(t *testing.T) {
	for _, typed := range []string{"512MiB", "512 mib", "512Mi", "0.5Gi", "536870912", `"512MiB"`} {
		t.Setenv("SQSD_MEMORY_BUDGET", typed)
		if s, err := parseSettings(nil); err != nil || s.MemoryBudget != 512<<20 {
			t.Errorf("%s: %d bytes, error %v", typed, s.MemoryBudget, err)
		}
	}
}

func TestInvalidMemoryBudgetIsRejectedWithAdvice(t *testing.T) {
	for typed, want := range map[string]string{
		"0": "omit the setting", "256": "such as 256MiB", "31MiB": "from 32MiB", "65GiB": "to 64GiB", "1.500GiB": "ambiguous",
		"25%": "a size is",
	} {
		if _, err := parseSettings([]string{"--memory-budget", typed}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", typed, err, want)
		}
	}
}

func TestDefaultSizeLimitTakesTheValuesOfTheTag(t *testing.T) {
	for typed, want := range map[string]uint64{"500MB": 500e6, "1TiB": 1 << 40, "off": 0, "0": 0} {
		if s, err := parseSettings([]string{"--max-queue-bytes", typed}); err != nil || s.MaxQueueBytes != want {
			t.Errorf("%s: %d bytes, error %v", typed, s.MaxQueueBytes, err)
		}
	}
}

func TestLeaderZonesInAnotherNotationAreRejected(t *testing.T) {
	for _, typed := range []string{"[a, b]", "[a]", "a;b", "a,,b"} {
		if _, err := parseSettings([]string{"--leader-zone", typed}); err == nil || !strings.Contains(err.Error(), "such as east-1,east-2") {
			t.Errorf("%s: error %v, want an example", typed, err)
		}
	}
}

func TestGracePeriodsNeedAUnit(t *testing.T) {
	for _, flag := range []string{"--hold-expiry", "--replace-after"} {
		if _, err := parseSettings([]string{flag, "24"}); err == nil || !strings.Contains(err.Error(), "24h") {
			t.Errorf("%s 24: got %v, want an error that shows units", flag, err)
		}
		for _, text := range []string{"0", "2s", "24h"} {
			_, err := parseSettings([]string{flag, text})
			must(t, err)
		}
	}
}
