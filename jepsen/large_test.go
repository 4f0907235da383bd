package jepsen

import (
	"testing"

	"sqsd/wire"
)

func TestAbbreviationKeepsCorruptionVisible(t *testing.T) {
	const size = 64_001
	label := largeBody(size, "one")
	sent := expandRequest(send("q", label)).(*wire.SendMessageRequest).MessageBody
	if len(sent) != size {
		t.Fatalf("the body has %d bytes, want %d", len(sent), size)
	}
	changed := sent[:size-1] + "!"
	for name, test := range map[string]struct{ body, digested string }{
		"intact": {sent, sent}, "changed": {changed, changed}, "truncated to the label": {label, label}, "wrong digest": {sent, changed},
	} {
		response := &wire.ReceiveMessageResponse{Messages: []wire.Message{{Body: test.body, MD5OfBody: wire.BodyMD5(test.digested)}}}
		abbreviate(response)
		m := response.Messages[0]
		if intact := m.Body == label && m.MD5OfBody == wire.BodyMD5(label); intact != (name == "intact") || len(m.Body) > 200 {
			t.Errorf("%s: the history has body %.300q with digest %s", name, m.Body, m.MD5OfBody)
		}
	}
}
