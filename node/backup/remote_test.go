package backup

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

type replyBuffer struct{ strings.Builder }

func (*replyBuffer) Close() error { return nil }

func TestRemotePartIsCopiedVerbatim(t *testing.T) {
	long := strings.Repeat("x", 200_000)
	lines := []string{`{"queue":{"name":"a"}}`, `{"part":{"arrivals":[{"shard":1,"queues":["a"],"from":[]}],"lines":1}}`,
		`{"message":{"queue":"a","body":"` + long + `"}}`, `{"part":{"lines":1}}`, `{"message":{"queue":"b"}}`, `{"part":{"lines":1}}`}
	whole := strings.Join(lines, "\n") + "\n"
	var out strings.Builder
	reply := &replyBuffer{}
	end, err := Write(&out, Header{}, []Part{Local(nil, nil), Remote(strings.NewReader(whole), reply)}, Options{})
	if err != nil || end.Queues != 1 || end.Messages != 2 || reply.String() != "[]" {
		t.Errorf("got summary %+v, %v; the reply to the remote node was %q", end, err, reply)
	}
	want := lines[0] + "\n" + lines[2] + "\n" + lines[4] + "\n"
	if !strings.Contains(out.String(), want) || strings.Contains(out.String(), "part") {
		t.Error("the remote records were not copied verbatim")
	}
	for at := range whole {
		if at > 200 && at < 200_000 {
			continue
		}
		part := Remote(strings.NewReader(whole[:at]), &replyBuffer{})
		if _, err := Write(io.Discard, Header{}, []Part{part}, Options{}); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("stream truncated at %d bytes: got %v, want ErrUnexpectedEOF", at, err)
		}
	}
}

func TestBaseIsSentOnlyToNodesThatSupportIncrementalBackup(t *testing.T) {
	const end = `{"part":{"lines":0}}` + "\n"
	for first, want := range map[string]string{end: `[]`, `{"part":{"lines":0,"increments":1}}` + "\n": `[]{"format":1,"series":{}}`} {
		reply := &replyBuffer{}
		_, err := Write(io.Discard, Header{}, []Part{Remote(strings.NewReader(first+end+end), reply)}, Options{Base: &Base{Format: 1}})
		if err != nil || reply.String() != want {
			t.Errorf("after %s: got %s, %v; want %s", first, reply, err, want)
		}
	}
}

func TestMovingMessagesOfLaterShardsComeFirst(t *testing.T) {
	part := func(sources string, lines ...string) Part {
		stream := `{"part":{"lines":0}}` + "\n" + `{"part":{"lines":0,"sources":` + sources + "}}\n" + strings.Join(lines, "\n") + "\n"
		return Remote(strings.NewReader(stream+fmt.Sprintf(`{"part":{"lines":%d}}`, len(lines))+"\n"), &replyBuffer{})
	}
	var out strings.Builder
	end, err := Write(&out, Header{}, []Part{
		part(`[{"shard":3,"messages":1},{"shard":0,"messages":1}]`, "first of shard 3", "first of shard 0", "a topic's copy"),
		part(`[{"shard":1,"messages":2}]`, "first of shard 1", "second of shard 1"),
	}, Options{})
	want := "first of shard 3\nfirst of shard 1\nsecond of shard 1\nfirst of shard 0\na topic's copy\n"
	if err != nil || end.Messages != 5 || !strings.Contains(out.String(), want) {
		t.Errorf("got %+v, %v:\n%s", end, err, &out)
	}
}
