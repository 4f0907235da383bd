package encrypt

import (
	"context"
	"encoding/base64"
	"log/slog"
	"reflect"
	"strings"
	"testing"

	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/wire"
)

// line returns a line of a key file, derived from a letter.
func line(letter string) string {
	return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(letter, secretLength))) + "\n"
}

// keysOf returns the keys of a file with one line for each letter.
func keysOf(t testing.TB, letters string) *Keys {
	t.Helper()
	text := ""
	for _, l := range strings.Split(letters, "") {
		text += line(l)
	}
	r, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	k := &Keys{failed: limit.NewLoggedCounter(slog.New(slog.DiscardHandler), "")}
	k.ring.Store(r)
	return k
}

// send returns a message as a queue would store it.
func (k *Keys) send(queueName, body, dedup string) wire.NewMessage {
	req := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: queueName}}
	req.MessageBody, req.MessageDeduplicationID, req.MessageAttributes = body, dedup, given
	return k.Encrypt(req).(*wire.SendMessageRequest).NewMessage
}

var given = wire.MessageAttributes{
	{Name: "binary", DataType: "Binary", BinaryValue: []byte{0, 1}}, {Name: "text", DataType: "String.x", StringValue: "value"},
}

// answer is a backend that returns the same response to every request.
type answer struct{ wire.Response }

func (a answer) Do(context.Context, wire.Request) (wire.Response, *wire.Error) {
	return a.Response, nil
}

// receive returns stored messages as a client would receive them.
func (k *Keys) receive(queueName string, messages ...wire.Message) ([]wire.Message, *wire.Error) {
	backend := &Backend{answer{&wire.ReceiveMessageResponse{Messages: messages}}, k}
	resp, err := backend.Do(context.Background(), &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: queueName}})
	if err != nil {
		return nil, err
	}
	return resp.(*wire.ReceiveMessageResponse).Messages, nil
}

func in(group, body string) wire.Message {
	return wire.Message{MessageID: "m", Body: body, Attributes: wire.Pairs{{Name: "MessageGroupId", Value: group}}}
}

func TestNodesWithAndWithoutNextKeyDecryptEachOthersMessages(t *testing.T) {
	for _, files := range [][2]string{{"a", "ab"}, {"ab", "abc"}, {"abc", "abcd"}} {
		before, after := keysOf(t, files[0]), keysOf(t, files[1])
		for _, pair := range [][2]*Keys{{before, after}, {after, before}} {
			o := pair[0].send("q", "body", "")
			got, err := pair[1].receive("q", in("", o.MessageBody))
			if err != nil || got[0].Body != "body" || !reflect.DeepEqual(got[0].MessageAttributes, given) {
				t.Errorf("files %v: got %v, %v", files, got, err)
			}
		}
		if one, other := before.send("q", "body", ""), before.send("q", "body", ""); one.MessageBody == other.MessageBody {
			t.Error("two messages look the same")
		}
	}
}

func TestNewKeyBecomesActiveOnceNextKeyIsAdded(t *testing.T) {
	for file, sealing := range map[string]string{"a": "a", "ab": "a", "abc": "b"} {
		o := keysOf(t, file).send("q", "body", "")
		if _, err := keysOf(t, sealing).receive("q", in("", o.MessageBody)); err != nil {
			t.Errorf("file %s: %v, want it sealed with %s", file, err, sealing)
		}
	}
}

func TestEncryptionPreservesSizeAndDeduplication(t *testing.T) {
	plain := wire.NewMessage{MessageBody: "body", MessageAttributes: given}
	known, _ := wire.DeduplicationID(&plain, true)
	want := ""
	for _, file := range []string{"a", "ab", "abc"} {
		for _, own := range []string{"", known} { // clients may compute the ID themselves
			o := keysOf(t, file).send("q.fifo", "body", own)
			id, _ := wire.DeduplicationID(&o, true)
			if want == "" {
				want = id
			}
			if wire.MessageSize(&o) != wire.MessageSize(&plain) || id != want || id == known || o.MessageDeduplicationID == known {
				t.Errorf("file %s, id %q: size %d and id %q, want %d and %q", file, own, wire.MessageSize(&o), id, wire.MessageSize(&plain), want)
			}
			m := in("g", o.MessageBody)
			m.Attributes = m.Attributes.With(dedupID, id)
			got, err := keysOf(t, file).receive("q.fifo", m)
			if shown, _ := got[0].Attributes.Get(dedupID); err != nil || shown != known {
				t.Errorf("its receiver sees the id %q (%v), want %q", shown, err, known)
			}
		}
	}
	if o := keysOf(t, "a").send("q.fifo", "body", "7"); o.MessageDeduplicationID != "7" {
		t.Errorf("an id of the client's became %q", o.MessageDeduplicationID)
	}
}

func TestUndecryptableMessageBlocksOnlyItsGroup(t *testing.T) {
	k := keysOf(t, "a")
	good, bad := k.send("q", "good", "").MessageBody, keysOf(t, "b").send("q", "bad", "").MessageBody
	for queueName, want := range map[string]int{"q": 3, "q.fifo": 2} {
		got, err := k.receive(queueName, in("1", "never sealed"), in("2", bad), in("2", good), in("3", good))
		if err != nil || len(got) != want {
			t.Errorf("%s: got %v, %v, want %d messages", queueName, got, err, want)
		}
	}
	for body, says := range map[string]string{
		bad: "encrypted with key " + keysOf(t, "b").ring.Load().keys[0].String(), good[:20]: "corrupt", good[:len(good)-1]: "corrupt",
	} {
		if got, err := k.receive("q", in("", body)); err == nil || !strings.Contains(err.Text, says) {
			t.Errorf("got %v, %v, want an error that says %s", got, err, says)
		}
	}
}

func TestTamperedMessageFailsToDecrypt(t *testing.T) {
	k := keysOf(t, "a")
	body := k.send("q.fifo", "body", "").MessageBody
	for at := range body {
		changed := []byte(body)
		changed[at] ^= 0x80
		if got, err := k.receive("q", in("", string(changed))); err == nil && got[0].Body != string(changed) {
			t.Errorf("with byte %d changed it says %q", at, got[0].Body)
		}
	}
}

func TestPeekExplainsDecryptionFailure(t *testing.T) {
	messages := []wire.PeekedMessage{
		{Message: in("", keysOf(t, "a").send("q", "good", "").MessageBody)}, {Message: in("", keysOf(t, "b").send("q", "bad", "").MessageBody)},
	}
	backend := &Backend{answer{&wire.PeekResponse{Messages: messages}}, keysOf(t, "a")}
	resp, err := backend.Do(t.Context(), &wire.PeekRequest{})
	if err != nil {
		t.Fatal(err)
	}
	good, bad := resp.(*wire.PeekResponse).Messages[0], resp.(*wire.PeekResponse).Messages[1]
	if good.Undecryptable || good.Message.Body != "good" || !bad.Undecryptable || !strings.Contains(bad.Message.Body, "encrypted with key") {
		t.Errorf("got %+v and %+v", good, bad)
	}
}

func TestEncryptSkipsRejectedBatchEntries(t *testing.T) {
	refused := wire.SendMessageBatchEntry{
		ID: "b", NewMessage: wire.NewMessage{MessageBody: "\x01\xff\xff\xff\xff\x00"}, Err: wire.Missing("x"),
	}
	sent := &wire.SendMessageBatchRequest{Entries: []wire.SendMessageBatchEntry{
		{ID: "a", NewMessage: wire.NewMessage{MessageBody: "body"}}, refused,
	}}
	got := keysOf(t, "a").Encrypt(sent).(*wire.SendMessageBatchRequest).Entries
	if !reflect.DeepEqual(got[1], refused) || got[0].MessageBody == "body" || sent.Entries[0].MessageBody != "body" {
		t.Errorf("%+v became %+v", sent.Entries, got)
	}
}

func TestKeyFileWithOffOnlyDecrypts(t *testing.T) {
	k := keysOf(t, "a")
	o := k.send("q", "body", "")
	r, err := parse("# a comment\noff\n\n" + line("a"))
	if err != nil {
		t.Fatal(err)
	}
	k.ring.Store(r)
	if got, err := k.receive("q", in("", o.MessageBody)); err != nil || got[0].Body != "body" ||
		k.send("q", "body", "").MessageBody != "body" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestInvalidKeyIsRejectedWithoutQuotingIt(t *testing.T) {
	for text, says := range map[string]string{"": "no key", "off": "no key", line("a") + "c2VjcmV0": "line 2", line("a") + "secret!": "line 2",
		line("a") + "off\n" + line("b"): "line 3 has a key after \"off\" on line 2"} {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "ecret") {
			t.Errorf("%q: %v, want %s", text, err, says)
		}
	}
}

func BenchmarkSealAndOpen(b *testing.B) {
	k, body := keysOf(b, "a"), strings.Repeat("x", 1024)
	b.ReportAllocs()
	for b.Loop() {
		o := k.send("q", body, "")
		m := wire.Message{Body: o.MessageBody}
		if err := k.ring.Load().decrypt(&m); err != nil {
			b.Fatal(err)
		}
	}
}

func TestDecryptionFailureIsReportedUntilKeysChange(t *testing.T) {
	k := keysOf(t, "a")
	good, bad := k.send("q", "good", ""), keysOf(t, "b").send("q", "bad", "")
	if _, err := k.receive("q", in("", bad.MessageBody), in("", good.MessageBody)); err != nil {
		t.Fatal(err)
	}
	if f := k.LatestFailure(); f == nil || f.Queue != "q" || !strings.Contains(f.Reason, "encrypted with key") {
		t.Errorf("got %+v", f)
	}
	k.ring.Store(keysOf(t, "ba").ring.Load())
	if f := k.LatestFailure(); f != nil {
		t.Errorf("with new keys: got %+v", f)
	}
}
