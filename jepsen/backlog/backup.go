//go:build linux

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/go-json-experiment/json"

	"sqsd/jepsen/harness"
	"sqsd/wire"
)

const backupClients, backupBatch = 16, 10

// backupRun is the backup case. It uses single-node servers and up to a million messages of 1 KB or more, because the cost of backups and
// imports also depends on the number of messages.
type backupRun struct {
	*bench
	ctx          context.Context
	server       *cluster
	client       http.Client
	points, file string
	sent         float64 // seconds
	state        []byte  // see digest
}

func backupAndImport(ctx context.Context, b *bench) error {
	dir, err := os.MkdirTemp(b.dir, "backups")
	if err = errors.Join(err, b.release()); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	r := &backupRun{bench: b, ctx: ctx, points: dir, file: filepath.Join(dir, "full.jsonl.gz")}
	r.client.Transport = &http.Transport{MaxIdleConnsPerHost: backupClients}
	if err := r.onNewServer(r.backUp); err != nil {
		return err
	}
	points, _ := filepath.Glob(filepath.Join(dir, "*.point"))
	return errors.Join(
		r.onNewServer(func() error { return r.restore("restore point", points[len(points)-1]) }),
		r.onNewServer(func() error { return r.restore("file", r.file) }))
}

func (r *backupRun) onNewServer(f func() error) (err error) {
	dir, err := os.MkdirTemp(r.dir, "sqsd")
	if err != nil {
		return err
	}
	layout, err := harness.NewCluster(dir, 1)
	if err != nil {
		return err
	}
	r.server = &cluster{layout: *layout}
	defer func() { err = errors.Join(err, r.server.close()) }()
	n := r.server.addNode(1)
	n.SetCommand(*binary, []string{"--data-dir", layout.Dirs[0], "--listen", layout.Clients[0], "--admin-listen", "127.0.0.1:0"})
	if err := n.Start(); err != nil {
		return err
	}
	if err := await(r.ctx, r.server.Err, func() error { return r.server.command(n, "health") }); err != nil {
		return err
	}
	return f()
}

func (r *backupRun) backUp() (err error) {
	size := max(1000, r.size/1e6)
	count := r.size / size
	if err := r.call("CreateQueue", []byte(`{"QueueName":"deep"}`), nil); err != nil {
		return err
	}
	if r.sent, err = timed(func() error { return r.send(count, size) }); err != nil {
		return err
	}
	firstTime, firstBytes, err := r.measure("backup", "--incremental", r.points)
	if err = cmp.Or(err, r.consume(count/100), r.send(count/100, size)); err != nil {
		return err
	}
	nextTime, nextBytes, err1 := r.measure("backup", "--incremental", r.points)
	fileTime, fileBytes, err2 := r.measure("backup", r.file)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	r.record("backup: to a file", "%.1f s", fileTime, noTarget)
	r.record("backup: first restore point", "%.1f s", firstTime, noTarget)
	r.record("backup after 1 % changed: time, of a full one", "%.1f %%", 100*nextTime/min(firstTime, fileTime), atMost(20))
	r.record("backup after 1 % changed: bytes, of a full one", "%.1f %%", 100*nextBytes/min(firstBytes, fileBytes), atMost(5))
	r.state, err = r.digest()
	return err
}

func (r *backupRun) restore(kind, path string) error {
	took, _, err := r.measure("import", path)
	if err != nil {
		return err
	}
	r.record("import of a "+kind+": rate, relative to sending", "%.2f", r.sent/took, atLeast(1))
	state, err := r.digest()
	if err == nil && !bytes.Equal(state, r.state) {
		err = fmt.Errorf("the import of a %s has restored a different state", kind)
	}
	return err
}

func (r *backupRun) command(args ...string) *exec.Cmd {
	return exec.CommandContext(r.ctx, *binary, append(args, "--data-dir", r.server.layout.Dirs[0])...)
}

// measure returns the seconds that a command takes, and the bytes that it adds to the backups.
func (r *backupRun) measure(args ...string) (took, added float64, err error) {
	stored := func() (sum float64) {
		files, _ := os.ReadDir(r.points)
		for _, file := range files {
			if info, err := file.Info(); err == nil {
				sum += float64(info.Size())
			}
		}
		return sum
	}
	before := stored()
	took, err = timed(func() error {
		if out, err := r.command(args...).CombinedOutput(); err != nil {
			return fmt.Errorf("sqsd %v: %w: %s", args, err, out)
		}
		return nil
	})
	return took, stored() - before, err
}

// digest hashes the server's messages with their order, IDs, times and receive counts.
func (r *backupRun) digest() ([]byte, error) {
	cmd, sum := r.command("backup", "-"), sha256.New()
	out, err := cmd.StdoutPipe()
	if err = cmp.Or(err, cmd.Start()); err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(out)
	for lines.Buffer(make([]byte, 1<<20), 0); lines.Scan(); {
		if bytes.HasPrefix(lines.Bytes(), []byte(`{"message"`)) {
			sum.Write(lines.Bytes())
		}
	}
	return sum.Sum(nil), errors.Join(lines.Err(), cmd.Wait())
}

func (r *backupRun) send(count, size int64) error {
	var claimed atomic.Int64
	var all sync.WaitGroup
	failures := make([]error, backupClients)
	for i := range failures {
		all.Go(func() {
			random, raw := rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, count, i))), make([]byte, size*3/4)
			for failures[i] == nil && claimed.Add(backupBatch) <= count {
				body := append(make([]byte, 0, backupBatch*(size+50)), `{"QueueUrl":"deep","Entries":[`...)
				for id := range backupBatch {
					random.Read(raw)
					body = append(base64.StdEncoding.AppendEncode(fmt.Appendf(body, `{"Id":"%d","MessageBody":"`, id), raw), `"},`...)
				}
				failures[i] = r.call("SendMessageBatch", append(body[:len(body)-1], "]}"...), nil)
			}
		})
	}
	all.Wait()
	return cmp.Or(failures...)
}

// consume receives messages, and deletes all but one of each batch.
func (r *backupRun) consume(count int64) (err error) {
	for ; count > 0 && err == nil; count -= backupBatch {
		var got wire.ReceiveMessageResponse
		err = r.call("ReceiveMessage", fmt.Appendf(nil, `{"QueueUrl":"deep","MaxNumberOfMessages":%d}`, backupBatch), &got)
		for i := 1; i < len(got.Messages) && err == nil; i++ {
			err = r.call("DeleteMessage", fmt.Appendf(nil, `{"QueueUrl":"deep","ReceiptHandle":%q}`, got.Messages[i].ReceiptHandle), nil)
		}
	}
	return err
}

func (r *backupRun) call(action string, body []byte, result any) error {
	req, err := http.NewRequestWithContext(r.ctx, http.MethodPost, r.server.Nodes[0].Endpoint, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Content-Type": {"application/x-amz-json-1.0"}, "X-Amz-Target": {"AmazonSQS." + action}}
	resp, err := r.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch body, err = io.ReadAll(resp.Body); {
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s: %s", action, resp.Status, body)
	case err != nil || result == nil:
		return err
	}
	return json.Unmarshal(body, result)
}
