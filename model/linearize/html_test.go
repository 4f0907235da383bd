package linearize

import (
	"strings"
	"testing"

	"sqsd/model"
	"sqsd/model/invariants"
)

func TestWriteHTMLDrawsOperationThatEndsBeforeItsCall(t *testing.T) {
	p, o := &Partition{model: messageModel}, &model.Operation{Call: 2, Return: 1}
	p.add(o, invariants.Event{Op: o, Kind: invariants.Send})
	var page strings.Builder
	if err := p.WriteHTML(&page); err != nil || !strings.Contains(page.String(), "send, delay") {
		t.Errorf("the page lacks the send: %v", err)
	}
}
