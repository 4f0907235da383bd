package encrypt

import (
	"encoding/hex"
	"flag"
	"os"
	"reflect"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// Encryption is randomized, so the test decrypts the golden message instead of reproducing it.
func TestEncryptedMessageFormatIsFixed(t *testing.T) {
	const golden = "testdata/sealed.hex"
	k := keysOf(t, "a")
	if *rewrite {
		text := hex.EncodeToString([]byte(k.send("q.fifo", "body", "").MessageBody)) + "\n"
		if err := os.WriteFile(golden, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	body, err := hex.DecodeString(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := wire.ParseEncryptedHeader(string(body))
	if want, _, _ := wire.ParseEncryptedHeader(k.send("q.fifo", "body", "").MessageBody); head != want || body[0] != 1 {
		t.Errorf("the head is %+v in version %d, want %+v in version 1", head, body[0], want)
	}
	got, refused := k.receive("q.fifo", in("", string(body)))
	if refused != nil || got[0].Body != "body" || !reflect.DeepEqual(got[0].MessageAttributes, given) {
		t.Errorf("it is opened as %+v, %v", got, refused)
	}
}

// FuzzOpen fuzzes the decoders of the data after a header, and of a decrypted message.
func FuzzOpen(f *testing.F) {
	k := keysOf(f, "a")
	f.Add(k.send("q", "body", "").MessageBody, "\x00body")
	f.Fuzz(func(t *testing.T, body, plain string) {
		if m := (wire.Message{Body: body}); k.ring.Load().decrypt(&m) != nil && m.Body != body {
			t.Errorf("%q cannot be opened, and was changed", body)
		}
		var c content
		if codec.Read([]byte(plain), &c) == nil && string(codec.Append(nil, &c)) != plain {
			t.Errorf("%q is read as %+v", plain, c)
		}
	})
}
