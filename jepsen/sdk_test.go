package jepsen

import (
	"testing"

	"sqsd/wire"
)

func TestSDKCallsAreRecordedInTheHistory(t *testing.T) {
	history := NewHistory()
	nodes := []*Node{dead(t, 1), fake(t, 2, 200, "", `{"MessageId":"m","MD5OfMessageBody":"0cc175b9c0f1b6a831c399e269772661"}`)}
	c := NewClient(3, nodes, 0, history)
	defer c.Close()
	c.UseSDK()
	response, err := c.Call(withWaitLimit(t), send("q", "a"))
	if err != nil || response.(*wire.SendMessageResponse).MessageID != "m" {
		t.Fatalf("got %+v, %v", response, err)
	}
	attempts := history.Attempts()
	if len(attempts) != 2 || attempts[0].Outcome != Broken || attempts[1].Outcome != Succeeded || attempts[1].Client != 3 {
		t.Errorf("attempts %+v", attempts)
	}
}

func TestResponseThatTheSDKRejectsIsNotASuccess(t *testing.T) {
	c := NewClient(0, []*Node{fake(t, 1, 200, "", `{"MessageId":"m","MD5OfMessageBody":"wrong"}`)}, 0, NewHistory())
	defer c.Close()
	c.UseSDK()
	if got := c.Attempt(withWaitLimit(t), send("q", "a")); got.Outcome != Malformed {
		t.Errorf("a wrong digest is taken: %v", got.Outcome)
	}
}
