package backup

import (
	"errors"
	"io"
	"strings"
	"testing"
)

type ear struct{ strings.Builder }

func (*ear) Close() error { return nil }

func TestAPartOfAnotherNodeIsWrittenAsItComes(t *testing.T) {
	long := strings.Repeat("x", 200_000)
	lines := []string{`{"queue":{"name":"a"}}`, `{"part":{"arrivals":[{"shard":1,"queues":["a"],"from":[]}],"lines":1}}`,
		`{"message":{"queue":"a","body":"` + long + `"}}`, `{"part":{"lines":1}}`, `{"message":{"queue":"b"}}`, `{"part":{"lines":1}}`}
	whole := strings.Join(lines, "\n") + "\n"
	var out strings.Builder
	told := &ear{}
	end, err := Write(&out, Header{}, []Part{Local(nil, nil), Remote(strings.NewReader(whole), told)}, Options{})
	if err != nil || end.Queues != 1 || end.Messages != 2 || told.String() != "[]" {
		t.Errorf("the end is %+v, %v; the other node was told %q", end, err, told)
	}
	if want := lines[0] + "\n" + lines[2] + "\n" + lines[4] + "\n"; !strings.Contains(out.String(), want) || strings.Contains(out.String(), "part") {
		t.Error("its lines are not there as they came")
	}
	for at := range whole {
		if at > 200 && at < 200_000 {
			continue
		}
		part := Remote(strings.NewReader(whole[:at]), &ear{})
		if _, err := Write(io.Discard, Header{}, []Part{part}, Options{}); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("what breaks off after %d bytes is taken for the whole: %v", at, err)
		}
	}
}
