package queue

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sqsd/wire"
)

// encryptedQueues returns a machine with a message for each letter of a queue's text. The letter is its key, and "-" means none.
func encryptedQueues(t *testing.T, queues ...string) *Machine {
	m, err := Open(newMemoryStore(), Config{})
	if err != nil {
		t.Fatal(err)
	}
	for i, ids := range queues {
		name := fmt.Sprint("q", i)
		commands := []wire.Request{&wire.CreateQueueRequest{QueueName: name}}
		for _, key := range ids {
			send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}}
			if send.MessageBody = "plain"; key != '-' {
				send.MessageBody = string(wire.EncryptedHeader{Size: 1}.Append(nil)) + strings.Repeat(string(key), wire.KeyIDLength)
			}
			commands = append(commands, send)
		}
		applyRound(m, 1000, commands...)
	}
	return m
}

func keyUse(key string, queue int) KeyUse {
	return KeyUse{fmt.Sprintf("%x", strings.Repeat(key, wire.KeyIDLength)), fmt.Sprint("q", queue)}
}

func scanKeys(m *Machine, sample bool) (found []KeyUse, steps int) {
	s := KeyScan{Sample: sample}
	for ; !s.Done; steps++ {
		m.ScanKeys(&s)
	}
	return s.Found, steps
}

func TestFullKeyScanFindsASingleMessageInSteps(t *testing.T) {
	many := strings.Repeat("b", 1001)
	found, steps := scanKeys(encryptedQueues(t, many+"a"+many, "", "-", "ba"), false)
	if want := []KeyUse{keyUse("b", 0), keyUse("a", 0), keyUse("b", 3), keyUse("a", 3)}; !slices.Equal(found, want) || steps < 4 {
		t.Errorf("found %v in %d steps, want %v in at least 4", found, steps, want)
	}
}

func TestKeySampleIsBoundedAndCoversHeadAndTailOfEachQueue(t *testing.T) {
	many := strings.Repeat("-", 3000)
	found, steps := scanKeys(encryptedQueues(t, "a"+many+strings.Repeat("b", 20)+many+"c", "d-e"), true)
	want := []KeyUse{keyUse("a", 0), keyUse("b", 0), keyUse("c", 0), keyUse("d", 1), keyUse("e", 1)}
	if !slices.Equal(found, want) || steps > 10 {
		t.Errorf("found %v in %d steps, want %v in at most 10", found, steps, want)
	}
}

func TestKeySampleOfASmallShardIsComplete(t *testing.T) {
	some := strings.Repeat("-", 201)
	if found, _ := scanKeys(encryptedQueues(t, some+"a"+some), true); !slices.Equal(found, []KeyUse{keyUse("a", 0)}) {
		t.Errorf("found %v", found)
	}
}
