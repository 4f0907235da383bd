package e2e

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/node/replica"
)

// corruptFiles changes a byte in the middle of every matching file in a directory.
func corruptFiles(t *testing.T, dir, pattern string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	must(t, err)
	if len(names) == 0 {
		t.Fatalf("there is no %s in %s", pattern, dir)
	}
	for _, name := range names {
		change(t, name, flip(0.5))
	}
}

// sendLargeMessages sends 20 incompressible messages, and returns the first ten.
func sendLargeMessages(t *testing.T, c *sqs.Client, url *string) []string {
	t.Helper()
	var bodies [20]string
	for i := range bodies {
		for len(bodies[i]) < 10_000 {
			bodies[i] += rand.Text()
		}
		send(t, c, url, bodies[i])
	}
	return bodies[:10]
}

// corruptBody flips a bit of one of some large messages in the state store of a stopped node. It spares the first message of each file,
// whose block may also hold records that a node reads by itself, such as the node registry.
func corruptBody(t *testing.T, dir string, bodies []string) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "state", "*.blob"))
	must(t, err)
	for _, name := range names {
		data, err := os.ReadFile(name)
		must(t, err)
		for _, body := range slices.Backward(bodies) {
			if at := bytes.Index(data, []byte(body)); at > len(body) {
				data[at] ^= 1
				must(t, os.WriteFile(name, data, 0o600))
				return
			}
		}
	}
	t.Fatalf("the messages are in none of %q", names)
}

// corruptLog corrupts the log store of a stopped node, whether or not it has been migrated to segments.
func corruptLog(t *testing.T, dir string) {
	t.Helper()
	if hasLogFile(dir, "MANIFEST-*") {
		corruptFiles(t, filepath.Join(dir, "log"), "MANIFEST-*")
	}
	segments, err := filepath.Glob(filepath.Join(dir, "log", "*.seg"))
	must(t, err)
	for _, name := range segments {
		must(t, os.WriteFile(name, []byte("garbage"), 0o600))
	}
}

// change rewrites a file, or removes it if no content remains.
func change(t *testing.T, name string, how func([]byte) []byte) {
	t.Helper()
	data, err := os.ReadFile(name)
	must(t, err)
	if data = how(data); data == nil {
		must(t, os.Remove(name))
	} else {
		must(t, os.WriteFile(name, data, 0o600))
	}
}

func flip(at float64) func([]byte) []byte {
	return func(data []byte) []byte {
		data[int(float64(len(data)-1)*at)] ^= 0x10
		return data
	}
}

func clearBlock(data []byte) []byte {
	clear(data[len(data)/2 : min(len(data), len(data)/2+4096)])
	return data
}

func truncate(data []byte) []byte { return data[:len(data)/2] }

func remove([]byte) []byte { return nil }

// copyData copies a data directory without its ballast.
func copyData(t *testing.T, to, from string) {
	t.Helper()
	if err := os.Remove(filepath.Join(from, "ballast")); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	must(t, os.CopyFS(to, os.DirFS(from)))
}

// The messages of stoppedNode.
const smallMessages, largeMessages = 400, 10

// stoppedNode returns the data directory of a single-node server that has run long enough to truncate its log.
//
// The last checkpoint must truncate the log before the final restart. Otherwise that restart does, and leaves an sstable that only a
// background compaction reads, at an unpredictable time. Package repair tests that case.
func stoppedNode(t *testing.T, program string) string {
	t.Helper()
	for _, laterSends := range []int{0, 100, 1000, 10_000} {
		dir := fillNode(t, program, laterSends)
		tables, err := filepath.Glob(filepath.Join(dir, "log", "*.sst"))
		must(t, err)
		var total int64
		for _, name := range tables {
			total += size(t, name)
		}
		if total < int64(replica.DefaultConfig().CheckpointBytes) {
			return dir
		}
	}
	t.Fatal("the server does not truncate its log")
	return ""
}

// fillNode writes the data of stoppedNode. The later sends keep the server running while its last checkpoint completes.
func fillNode(t *testing.T, program string, laterSends int) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	args := []string{"--data-dir", dir, "--shards", "1"}
	c := startProgram(t, program, args...)
	if program == os.Args[0] {
		waitSegments(t, dir)
	}
	client := c.client()
	small, large, passing := createQueue(t, client, "small"), createQueue(t, client, "large"), createQueue(t, client, "passing")
	for i := range smallMessages / 10 {
		batch := &sqs.SendMessageBatchInput{QueueUrl: small}
		for j := range 10 {
			batch.Entries = append(batch.Entries, types.SendMessageBatchRequestEntry{
				Id: new(fmt.Sprint(j)), MessageBody: new(fmt.Sprintf("%03d %s", 10*i+j, strings.Repeat("x", 200))),
			})
		}
		_, err := client.SendMessageBatch(t.Context(), batch)
		must(t, err)
	}
	for range largeMessages {
		send(t, client, large, strings.Repeat("y", 5_000))
	}
	c.wantStop(t) // gives the large messages a blob file without purged values
	c = startProgram(t, program, args...)
	client = c.client()
	for range 40 { // so that there are checkpoints, and the log is trimmed
		send(t, client, passing, strings.Repeat("z", 1_000_000))
	}
	for range laterSends {
		send(t, client, passing, "z")
	}
	_, err := client.PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: passing})
	must(t, err)
	c.wantStop(t)
	startProgram(t, program, args...).wantStop(t) // drops what the log does not need
	return dir
}

// TestCorruptSingleNodeServesIntactDataOrGivesAdvice has a case for each kind of corruption in the files of a single-node server. -v shows
// each outcome.
func TestCorruptSingleNodeServesIntactDataOrGivesAdvice(t *testing.T) {
	skipIfShort(t)
	tryDamage(t, stoppedNode(t, os.Args[0]), []fileDamage{
		{"nothing", "state/*.sst", largest, func(data []byte) []byte { return data }},
		{"state: bit flipped in a table", "state/*.sst", largest, flip(0.4)},
		{"state: block of a table zero", "state/*.sst", largest, clearBlock},
		{"state: end of a table flipped", "state/*.sst", largest, flip(1)},
		{"state: table cut short", "state/*.sst", largest, truncate},
		{"state: table missing", "state/*.sst", largest, remove},
		{"state: bit flipped in the latest table", "state/*.sst", latest, flip(0.4)},
		{"state: latest table missing", "state/*.sst", latest, remove},
		{"state: bit flipped in a value file", "state/*.blob", largest, flip(0.4)},
		{"state: end of a value file flipped", "state/*.blob", largest, flip(1)},
		{"state: value file missing", "state/*.blob", largest, remove},
		{"state: bit flipped in the manifest", "state/MANIFEST-*[0-9]", latest, flip(0.4)},
		{"state: manifest cut short", "state/MANIFEST-*[0-9]", latest, truncate},
		{"state: manifest missing", "state/MANIFEST-*[0-9]", latest, remove},
		{"state: bit flipped in both manifests", "state/MANIFEST-*", every, flip(0.4)},
		{"state: both manifests missing", "state/MANIFEST-*", every, remove},
		{"state: marker of the manifest missing", "state/marker.manifest*", latest, remove},
		{"state: marker of the format missing", "state/marker.format*", latest, remove},
		{"state: lock missing", "state/LOCK", latest, remove},
		{"log: bit flipped in the latest segment", "log/*.seg", latest, flip(0.1)},
		{"log: start of the latest segment flipped", "log/*.seg", latest, flip(0)},
		{"log: latest segment missing", "log/*.seg", latest, remove},
		{"log: all segments missing", "log/*.seg", every, remove},
		{"log: segments cut short", "log/*.seg", every, func(data []byte) []byte { return data[:10] }},
		{"node metadata", "sqsd.json", latest, flip(0.4)},
	})
}

func TestCorruptPebbleLogOfOldReleaseServesIntactDataOrGivesAdvice(t *testing.T) {
	tryDamage(t, stoppedNode(t, oldRelease(t, "0.3.0").program), []fileDamage{
		{"bit flipped in a table", "log/*.sst", largest, flip(0.4)},
		{"table missing", "log/*.sst", largest, remove},
		{"bit flipped in the latest journal", "log/*.log", latest, flip(0.1)},
		{"bit flipped in the manifest", "log/MANIFEST-*[0-9]", latest, flip(0.4)},
		{"both manifests missing", "log/MANIFEST-*", every, remove},
		{"marker of the manifest missing", "log/marker.manifest*", latest, remove},
	})
}

type fileDamage struct {
	name, file string
	which      func(t *testing.T, names []string) []string // selects among the matching files
	how        func([]byte) []byte
}

// tryDamage starts a server on a damaged copy of a data directory, for each case.
func tryDamage(t *testing.T, intact string, cases []fileDamage) {
	for _, c := range cases {
		t.Run(strings.ReplaceAll(c.name, " ", "_"), func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "data")
			copyData(t, dir, intact)
			names, err := filepath.Glob(filepath.Join(dir, c.file))
			must(t, err)
			for _, name := range c.which(t, names) {
				change(t, name, c.how)
			}
			found, said := try(t, "check", dir)
			outcome, all := startDamaged(t, dir)
			if all == (found != exitOK) && (c.name == "nothing" || !all) {
				t.Errorf("sqsd check ended with %d: %s", found, said)
			}
			if strings.HasPrefix(c.file, "log/") && !strings.Contains(outcome, fmt.Sprintf(" %d ", smallMessages+largeMessages)) {
				t.Errorf("the state is whole, and some messages cannot be had: %s", outcome)
			}
			t.Logf("%-45s %s", c.name, outcome)
		})
	}
}

func largest(t *testing.T, names []string) []string {
	return []string{slices.MaxFunc(names, func(a, b string) int { return int(size(t, a) - size(t, b)) })}
}

func latest(_ *testing.T, names []string) []string { return []string{slices.Max(names)} }

func every(_ *testing.T, names []string) []string { return names }

func size(t *testing.T, name string) int64 {
	t.Helper()
	info, err := os.Stat(name)
	must(t, err)
	return info.Size()
}

// startDamaged starts a node on corrupt data and receives all messages, or determines why it does not serve. It reports whether all
// messages survived.
func startDamaged(t *testing.T, dir string) (outcome string, all bool) {
	t.Helper()
	c := launch(t, "--data-dir", dir, "--listen", freeAddresses(t, 1)[0])
	if !c.waitServing(t) {
		state := c.end(t)
		if (!c.hasLogged("sqsd export") && !c.hasLogged("recreate it as")) || state.ExitCode() != exitUsage {
			t.Errorf("%v without advice: %s", state, c.stderr)
		}
		var exported strings.Builder
		cli.Run(t.Context(), []string{"export", dir, filepath.Join(t.TempDir(), "saved.jsonl")}, &exported, &exported)
		saved := regexp.MustCompile(`\d+ messages`).FindString(exported.String())
		lines := strings.Split(strings.TrimSpace(c.stderr.String()), "\n")
		why := strings.ReplaceAll(lines[max(0, len(lines)-2)], dir, "DIR")
		return fmt.Sprintf("refused, and sqsd export saves %s: %s", cmp.Or(saved, "nothing"), why), false
	}
	got := 0
	for _, name := range []string{"small", "large", "passing"} {
		got += drainAll(t, c, name)
	}
	_, metrics := c.get(t, "/metrics")
	isTold := strings.Contains(c.stderr.String(), "corruption affected a queue") && !strings.Contains(metrics, "sqsd_messages_set_aside 0\n")
	const sent = smallMessages + largeMessages
	if got > sent || (got < sent && !isTold) {
		t.Errorf("%d of %d messages were received: %s", got, sent, c.stderr)
	}
	c.wantStop(t)
	return fmt.Sprintf("served %d of %d messages", got, sent), got == sent
}

// A new node has not truncated its log yet, so nothing is lost.
func TestSingleNodeRestartsAndRecoversFromCorruptionAtRuntime(t *testing.T) {
	args := []string{"--data-dir", t.TempDir(), "--listen", freeAddresses(t, 1)[0]}
	c := startChild(t, append(args, "--shards", "1")...)
	orders := createQueue(t, c.client(), "orders")
	firstBatch := sendLargeMessages(t, c.client(), orders)
	c.wantStop(t)
	corruptBody(t, args[1], firstBatch)
	c = startChild(t, args...)
	if n := drainAll(t, c, "orders"); n != 10 {
		t.Errorf("%d messages were received: %s", n, c.stderr)
	}
	c.waitLog(t, "queue orders: corrupt data on disk")
	wantCounters(t, c.client(), orders, 0, 10) // taken by the first receive, which got no response
	c.wantStop(t)
}

// drainAll receives and deletes all messages of a queue, if it exists. The server may restart meanwhile.
func drainAll(t *testing.T, c *child, name string) (n int) {
	t.Helper()
	client := c.client()
	for deadline := time.Now().Add(waitLimit); ; {
		got, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: &name, MaxNumberOfMessages: 10})
		if missing := (*types.QueueDoesNotExist)(nil); errors.As(err, &missing) || (err == nil && len(got.Messages) == 0) {
			return n
		} else if err != nil {
			if time.Now().After(deadline) {
				t.Fatal(err)
			}
			continue
		}
		n += len(got.Messages)
		batch := &sqs.DeleteMessageBatchInput{QueueUrl: &name}
		for _, m := range got.Messages {
			batch.Entries = append(batch.Entries, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
		}
		eventually(t, func() bool {
			_, err := client.DeleteMessageBatch(t.Context(), batch)
			return err == nil
		})
	}
}

func TestLogLossBeforeFirstCheckpointPreventsStartup(t *testing.T) {
	dir := shortDir(t)
	c := startChild(t, "--data-dir", dir, "--shards", "1")
	eventually(t, func() bool {
		segments, _ := filepath.Glob(filepath.Join(dir, "log", "*.seg"))
		return len(segments) > 0
	})
	c.end(t, os.Kill)
	must(t, os.RemoveAll(filepath.Join(dir, "log")))
	if c = launch(t, "--data-dir", dir); c.waitServing(t) || !c.hasLogged("corrupt") {
		t.Errorf("the server did not report the loss: %s", c.stderr)
	}
}
