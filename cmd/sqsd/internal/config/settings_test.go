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
		"0": "omit the setting", "256": "such as 256MiB", "31MiB": "from 32MiB", "65GiB": "to 64GiB", "512MB": "write 512MiB",
		"25%": "number of bytes",
	} {
		if _, err := parseSettings([]string{"--memory-budget", typed}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", typed, err, want)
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
