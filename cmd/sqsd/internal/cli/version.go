package cli

import (
	"fmt"
	"runtime"

	"sqsd/cmd/internal/version"
	"sqsd/node/codec"
)

// versionLine is the output of --version. docs/deploy/package.sh takes the version from its second word.
func versionLine() string {
	return fmt.Sprintf("sqsd %s, %s; writes data format %d, reads formats 1 to %[3]d", version.Current(), runtime.Version(),
		codec.NewestFormat)
}
