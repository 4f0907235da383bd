package httpapi

import "testing"

func TestSelectedMoveNeedsAscendingPositions(t *testing.T) {
	for positions, valid := range map[string]bool{"[1,7]": true, "null": false, "[]": false, "[0]": false, "[7,1]": false, "[7,7]": false} {
		_, _, err := decodeExtension(ExtensionPrefix+"StartMessageMoveTask", []byte(`{"Positions":`+positions+`}`))
		if (err == nil) != valid {
			t.Errorf("%s: error %v", positions, err)
		}
	}
}
