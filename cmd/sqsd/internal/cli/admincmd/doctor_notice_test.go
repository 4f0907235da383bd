package admincmd

import (
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/control/health"
)

func TestUnfinalizedFormatIsOnlyANotice(t *testing.T) {
	verdict := &health.Verdict{Problems: []health.Problem{{Kind: health.Upgrading, Detail: "format 9 of 10"}}}
	if found := doctor.Examine(&doctor.Facts{Status: admin.Status{Health: verdict}}); len(found) != 1 || hasProblems(found) {
		t.Errorf("got %+v, want one notice", found)
	}
}
