package limit

import (
	"math"
	"testing"
)

func TestDescriptorBudgetsFitOpenFileLimit(t *testing.T) {
	for _, connections := range []int{1, 100, 10_000, 1_000_000} {
		for limit := 700; limit < 1<<21; limit += limit / 50 {
			f := DivideFiles(uint64(limit), connections)
			if f.Total() > limit || f.SQS < 1 || f.Store < leastFiles.Store || (limit >= connections+ReservedFiles && f.SQS != connections) {
				t.Fatalf("%d files for %d connections are divided into %+v", limit, connections, f)
			}
		}
	}
}

func TestHighOpenFileLimitGivesMaximumDescriptorBudgets(t *testing.T) {
	want := mostFiles
	want.SQS = 10_000
	for _, limit := range []uint64{0, 65_536, math.MaxUint64} {
		if got := DivideFiles(limit, want.SQS); got != want {
			t.Errorf("a limit of %d is divided into %+v, want %+v", limit, got, want)
		}
	}
}
