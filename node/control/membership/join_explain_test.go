package membership

import (
	"context"
	"errors"
	"strings"
	"testing"
)

func TestJoinReportsWhatItWaitsFor(t *testing.T) {
	var response, why string
	ask := ExplainJoin(func(context.Context, string, []byte) ([]byte, error) {
		if response == "" {
			return nil, errors.New("refused")
		}
		return []byte(response), nil
	}, func(reported string) { why = reported })
	for _, step := range []struct{ address, response, want string }{
		{"a", "", `no member has responded (a: "refused")`},
		{"b", `{"why":"no leader"}`, `no quorum (b: "no leader")`},
		{"a", "", `no quorum (b: "no leader")`},
		{"b", "", `no member has responded (a: "refused", b: "refused")`},
		{"b", `{"offer":4}`, ""},
	} {
		response, why = step.response, ""
		got, _ := ask(t.Context(), step.address, nil)
		if string(got) != response || !strings.HasSuffix(why, step.want) || (step.want == "" && why != "") {
			t.Errorf("%+v: returned %q and reported %q", step, got, why)
		}
	}
}
