package backup

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup/internal/delta"
	"sqsd/node/codec"
	"sqsd/wire"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files that are missing")

// streamedShards returns a cluster whose shard 0 has every kind of record, including a dead letter and a topic's copy in transfer.
// Shard 1 has already accepted another dead letter.
func streamedShards(t *testing.T) *testCluster {
	c, arn := newTestCluster(t, 2), wire.QueueARN("r", wire.DefaultAccount, failed)
	c.now, c.format = time.UnixMilli(1767225600000), codec.Format6
	c.fill(failed, 1)
	c.fill(jobs, 0, wire.Pair{Name: wire.AttrRedrivePolicy, Value: fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, arn)})
	source := wire.QueueRef{Name: jobs}
	for _, body := range []string{"accepted", "moving", "in flight"} {
		c.do(&wire.SendMessageRequest{QueueRef: source, NewMessage: wire.NewMessage{MessageBody: body}})
		if c.do(&wire.ReceiveMessageRequest{QueueRef: source}); body != "in flight" {
			c.now = c.now.Add(time.Minute)
			c.do(&wire.ReceiveMessageRequest{QueueRef: source})
		}
		if body == "accepted" {
			c.apply(1, c.machines[0].NextTransfers(1, 1<<20))
		}
	}
	c.do(&wire.CreateTopicRequest{Name: news})
	c.do(&wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: news}, Protocol: "sqs", Endpoint: arn})
	c.publish("copy")
	return c
}

// golden returns a file that has one direction of the stream. Nodes of different releases exchange these bytes, so a file never changes.
func golden(t testing.TB, name string) []byte {
	data, err := os.ReadFile("testdata/stream/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func wantGolden(t *testing.T, name, got string) {
	t.Helper()
	if _, err := os.Stat("testdata/stream/" + name); err != nil && *rewrite {
		if err := os.WriteFile("testdata/stream/"+name, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want := golden(t, name); got != string(want) {
		t.Errorf("%s is\n%s\nwant\n%s", name, got, want)
	}
}

// streamed writes a backup on the node of shard 1, and returns it with the stream from shard 0 and the reply.
func (c *testCluster) streamed(o Options) (file, stream, reply string) {
	var out, sent, replied strings.Builder
	streamIn, streamOut := io.Pipe()
	replyIn, replyOut := io.Pipe()
	go func() {
		streamOut.CloseWithError(SendPart(io.MultiWriter(&sent, streamOut), io.TeeReader(replyIn, &replied), c.machines[:1], o))
	}()
	if _, err := Write(&out, Header{}, []Part{Remote(streamIn, replyOut), Local(c.machines[1:], nil)}, o); err != nil {
		c.t.Fatal(err)
	}
	return out.String(), sent.String(), replied.String()
}

func TestStreamBetweenNodesIsGolden(t *testing.T) {
	c, o := streamedShards(t), Options{}
	base := &Base{Format: delta.Format, Series: map[string]delta.Known{}}
	for _, name := range []string{"full", "increment", "unchanged"} {
		file, stream, reply := c.streamed(o)
		wantGolden(t, name+".jsonl", stream)
		wantGolden(t, name+".reply", reply)
		var local strings.Builder
		if _, err := Write(&local, Header{}, []Part{Local(c.machines, nil)}, o); err != nil || file != local.String() {
			t.Errorf("%s: two nodes write\n%s\nbut one writes\n%s%v", name, file, &local, err)
		}
		for text := range strings.Lines(file) {
			if l := (delta.Line{}); json.Unmarshal([]byte(text), &l) == nil && l.Series != nil {
				base.Series[l.Series.Name] = l.Series.Known
			}
		}
		o.Base = base
	}
}

// FuzzStream checks the node that writes a backup: it fails, or copies only whole lines of the stream.
func FuzzStream(f *testing.F) {
	f.Add(golden(f, "full.jsonl"))
	f.Add(golden(f, "increment.jsonl"))
	f.Add([]byte(`{"part":null}` + "\n"))
	f.Fuzz(func(t *testing.T, stream []byte) {
		var file strings.Builder
		parts := []Part{Remote(bytes.NewReader(stream), &replyBuffer{}), Local(streamedShards(t).machines[:1], func(error) {})}
		if _, err := Write(io.Discard, Header{}, parts, Options{}); err != nil { // the local shard interprets the stream's summaries
			return
		}
		if _, err := Write(&file, Header{}, []Part{Remote(bytes.NewReader(stream), &replyBuffer{})}, Options{}); err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSuffix(file.String(), "\n"), "\n")
		for _, text := range lines[1 : len(lines)-1] {
			if !strings.Contains("\n"+string(stream), "\n"+text+"\n") {
				t.Errorf("the stream lacks the line %q", text)
			}
		}
	})
}

// FuzzStreamReply checks the node that sends its shards: it fails, or sends a complete stream.
func FuzzStreamReply(f *testing.F) {
	f.Add(golden(f, "full.reply"))
	f.Add(golden(f, "unchanged.reply"))
	f.Fuzz(func(t *testing.T, reply []byte) {
		var stream bytes.Buffer
		if SendPart(&stream, bytes.NewReader(reply), streamedShards(t).machines[:1], Options{}) != nil {
			return
		}
		o := Options{QueuesOnly: len(bytes.TrimSpace(reply)) == 0}
		if _, err := Write(io.Discard, Header{}, []Part{Remote(&stream, &replyBuffer{})}, o); err != nil {
			t.Error(err)
		}
	})
}
