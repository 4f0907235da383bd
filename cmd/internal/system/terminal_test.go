package system

import (
	"os"
	"strings"
	"testing"
)

func TestPipesBuffersAndTheNullDeviceAreNotTerminals(t *testing.T) {
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	for name, stream := range map[string]any{"the null device": null, "a pipe": w, "a buffer": new(strings.Builder)} {
		if IsTerminal(stream) {
			t.Errorf("%s counts as a terminal", name)
		}
	}
}
