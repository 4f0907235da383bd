package value

import (
	"os"
	"path/filepath"
	"testing"
)

func TestParentOfASymbolicLinkIsThatOfItsTarget(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("volume/inner", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("volume/inner", "link"); err != nil {
		t.Skip(err) // Windows requires a privilege
	}

	for text, want := range map[string]string{"link/../data": "volume/data", "link/..": "volume", "link/a..": "link/a.."} {
		if got, err := Path(text); filepath.ToSlash(got) != want || err != nil {
			t.Errorf("%s: got %q and the error %v, want %q", text, got, err, want)
		}
	}
}
