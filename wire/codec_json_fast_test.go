package wire

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// sdkRequests have every member and escape that decodeFast knows.
var sdkRequests = map[string]string{
	"SendMessage": `{"QueueUrl":"http:\/\/h\/q","MessageBody":"{\"a\":\"é😀\"} \\\b\f\n\r\t\u003c\uFFFD\ud83d\ude00","DelaySeconds":0,` +
		`"MessageAttributes":{"b":{"DataType":"Binary","BinaryValue":"AQI="},"a":{"DataType":"String","StringValue":"v"}},` +
		`"MessageSystemAttributes":{},"MessageGroupId":"g","MessageDeduplicationId":"d"}`,
	"SendMessageBatch": `{"Entries":[{"Id":"1","MessageBody":"x"},{"MessageAttributes":{"a":{"BinaryValue":""}}}],"QueueUrl":"q"}`,
	"ReceiveMessage": `{"AttributeNames": ["All", "b"], "MessageSystemAttributeNames": [], "MessageAttributeNames": [".*"], ` +
		`"MaxNumberOfMessages": 10, "VisibilityTimeout": 987654321, "WaitTimeSeconds": 2, "ReceiveRequestAttemptId": "r"}`,
	"DeleteMessage":      `{"QueueUrl":"q","ReceiptHandle":"h\n"}`,
	"DeleteMessageBatch": `{"Entries":[{"Id":"1","ReceiptHandle":"h"},{},{},{},{},{},{},{},{},{}]}`,
}

// compareDecoders checks that decodeFast either has the result of package json, or leaves the request unchanged.
func compareDecoders(t *testing.T, action, text string) (accepted bool) {
	got, want, body := actions[action].NewRequest(), actions[action].NewRequest(), []byte(text)
	if accepted = decodeFast(body, got); accepted {
		if err := unmarshalObject([]byte(text), want); err != nil {
			t.Fatalf("%s: %q was accepted: %v", action, text, err)
		}
	}
	if clear(body); !reflect.DeepEqual(got, want) { // the caller reuses the buffer
		t.Fatalf("%s: %q became\n%#v, want\n%#v", action, text, got, want)
	}
	return accepted
}

func TestFastDecoderAcceptsWhatSDKsSend(t *testing.T) {
	for action, text := range sdkRequests {
		if !compareDecoders(t, action, text) {
			t.Errorf("%s was declined", text)
		}
	}
}

func TestFastDecoderMatchesLibraryAfterAnyEdit(t *testing.T) {
	edits := append(strings.Split("\"\\,:{}[] 09.e-au\n\x00\x1f\x7f\xffé", ""),
		"", "null", `\n`, `\u0061`, `\ud800`, `\udc00`, `{},{},`, `"Id":"2",`, `"QueueUrl":"r",`, `"DataType":"",`)
	for action, text := range sdkRequests {
		for i := range len(text) + 1 {
			compareDecoders(t, action, text[:i])
			for _, edit := range edits {
				compareDecoders(t, action, text[:i]+edit+text[i:])
				compareDecoders(t, action, text[:i]+edit+text[min(i+1, len(text)):])
			}
		}
	}
}

func TestFastDecoderMatchesLibraryAtTheLimits(t *testing.T) {
	attributes := `"a":{}`
	for i := range MaxMessageAttributes + 2 {
		attributes += fmt.Sprintf(`,"%d":{}`, i)
		compareDecoders(t, "SendMessage", `{"MessageAttributes":{`+attributes+`}}`)
		compareDecoders(t, "ReceiveMessage", `{"AttributeNames":[""`+strings.Repeat(`,""`, MaxNames-2+i)+`]}`)
	}
}

func TestFastDecoderMatchesLibraryOnMostlyEscapedText(t *testing.T) {
	for action, text := range sdkRequests {
		for i := range len(text) {
			if text[i] == '"' {
				compareDecoders(t, action, text[:i]+strings.Repeat(`\u0041`, maxSpare/4)+text[i:])
			}
		}
	}
}

func TestDecodedRequestDoesNotRetainItsEscapedSize(t *testing.T) {
	const size = 1 << 20
	liveBytes := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	req, before := new(SendMessageRequest), liveBytes()
	err := DecodeJSON([]byte(`{"MessageGroupId":"g","MessageBody":"`+strings.Repeat(`\u003c`, size)+`"}`), req)
	if retained := liveBytes() - before; err != nil || len(req.MessageBody) != size || retained > 2*size {
		t.Errorf("a message of %d bytes retains %d: %v", len(req.MessageBody), retained, err)
	}
	runtime.KeepAlive(req)
}

func FuzzFastDecoderMatchesLibrary(f *testing.F) {
	for _, text := range sdkRequests {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for action := range sdkRequests {
			compareDecoders(t, action, text)
		}
	})
}
