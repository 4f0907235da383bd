package cmdkit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"sqsd/wire"
)

func TestErrorThatAwaitsTheUpgradeNamesMaxFormat(t *testing.T) {
	reason := wire.ReasonNeedsUpgrade.Err().Text
	for text, want := range map[string]bool{reason: true, strings.TrimSuffix(reason, ".") + "; nothing changed": true, "no space": false} {
		var said strings.Builder
		Report(&cobra.Command{}, &said, fmt.Errorf("jobs: %s", text), ExitFailed)
		if strings.Contains(said.String(), "--max-format") != want {
			t.Errorf("got %q", &said)
		}
	}
}
