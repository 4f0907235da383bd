package e2e

import (
	"bytes"
	"net/http"
	"net/url"
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/wire"
)

// Only the marker of format 6 and later has a checksum and a copy.
func TestOldReleaseMarkerWithTooManyShardsIsRejected(t *testing.T) {
	old := startProgram(t, oldRelease(t, "0.1.0").program, "--data-dir", shortDir(t), "--shards", "2")
	createQueue(t, old.client(), nameInShard("q%d", queueKey, 0, 2))
	old.wantStop(t)
	change(t, filepath.Join(old.dir, markerName), func(data []byte) []byte {
		return bytes.Replace(data, []byte(`"shards": 2`), []byte(`"shards": 3`), 1)
	})

	_, said := try(t, onAnyPort([]string{"--data-dir", old.dir})...)
	wantParts(t, said, "it has 3 shards, but the data was created with 2", "recreate it as")
}

func TestOldReleaseTagsStayInactiveUntilTheyAreSetAgain(t *testing.T) {
	old := startProgram(t, oldRelease(t, "0.1.0").program, "--data-dir", shortDir(t), "--shards", "1")
	for s := range wire.QueueSettings() {
		_, err := old.client().CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName: new(queueFor(s)), Tags: map[string]string{s.Name: s.Example},
		})
		must(t, err)
	}
	old.wantStop(t)

	p := start(t, "--data-dir", old.dir)
	g := p.consoleClient(t)
	for s := range wire.QueueSettings() {
		name := queueFor(s)
		tags := url.Values{"form": {"tags"}, "tag": {"team", s.Name}, "tag-value": {"a", s.Example}}
		g.sees("settings?name="+name, tags, http.StatusOK, "The changes were saved.")
		p.wantSetting(t, s, false, "an upgrade, and saving another tag")
		g.sees("queue?name="+name, nil, http.StatusOK, s.Name+" is not in effect")
		p.waitFinding(t, "sqsd queue set "+name+" --"+s.Flag())

		p.runQueue(t, exitOK, "set", name, "--tag", s.Name+"="+s.Example)
		p.wantSetting(t, s, true, "tagging again")
	}
}
