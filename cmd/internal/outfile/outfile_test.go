package outfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// The kinds of destination that need a shell are tested in cmd/sqsd/e2e.

func TestOverlappingWritesDoNotMix(t *testing.T) {
	f := File{Name: filepath.Join(t.TempDir(), "out")}
	failure := errors.New("failed")
	err := f.Write(func(w io.Writer) error {
		io.WriteString(w, "partial")
		return errors.Join(failure, f.Write(func(w io.Writer) error {
			_, err := io.WriteString(w, "complete")
			return err
		}))
	})
	got, _ := os.ReadFile(f.Name)
	files, _ := os.ReadDir(filepath.Dir(f.Name))
	if !errors.Is(err, failure) || string(got) != "complete" || len(files) != 1 {
		t.Errorf("error %v, contents %q, files %v", err, got, files)
	}
}

func TestWriteErrorIsReportedEvenIfTheCallerHidesIt(t *testing.T) {
	r, w := io.Pipe()
	r.Close()
	for _, size := range []int{1, 1 << 20} {
		err := File{Name: "-", Stdout: w}.Write(func(w io.Writer) error {
			w.Write(make([]byte, size))
			return nil
		})
		if !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%d bytes: got %v, want %v", size, err, io.ErrClosedPipe)
		}
	}
}
