package lint

import (
	"regexp"
	"testing"
)

func TestDirectDependenciesHaveReasons(t *testing.T) {
	asked := regexp.MustCompile(`(?m)^\t(\S+) v\S+(.*)$`).FindAllStringSubmatch(read(t, root+"/go.mod"), -1)
	if len(asked) < 10 {
		t.Errorf("only %d modules were found", len(asked))
	}
	for _, m := range asked {
		if len(m[2]) < len(" // why") {
			t.Errorf("go.mod does not say what %s is for", m[1])
		}
	}
}
