package world

import "testing"

// skipIfShort leaves a test that takes a second or more to "make test-long".
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow")
	}
}
