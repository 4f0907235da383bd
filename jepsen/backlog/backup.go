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
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"

	"sqsd/jepsen/internal/testbed"
)

// backupRun is the backup case. It uses single-node servers and up to a million messages of 1 KB or more, because the cost of backups and
// imports also depends on the number of messages.
type backupRun struct {
	*bench
	ctx          context.Context
	server       *server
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
	if err := r.onNewServer(r.backUp); err != nil {
		return err
	}

	points, _ := filepath.Glob(filepath.Join(dir, "*.point"))
	return errors.Join(
		r.onNewServer(func() error { return r.restore("restore point", points[len(points)-1]) }),
		r.onNewServer(func() error { return r.restore("file", r.file) }))
}

func (r *backupRun) onNewServer(f func() error) (err error) {
	r.server = &server{queue: "deep"}
	defer func() { err = errors.Join(err, r.server.Close()) }()
	if err := r.server.start(r.ctx, r.dir); err != nil {
		return err
	}

	// The commands also need the admin socket.
	if err := testbed.Await(r.ctx, r.server.Err, func() error { return r.command("health").Run() }); err != nil {
		return err
	}
	return f()
}

func (r *backupRun) backUp() (err error) {
	size := max(1000, r.size/1e6)
	count := r.size / size

	if err := r.server.createQueue(r.ctx); err != nil {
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
	return exec.CommandContext(r.ctx, *testbed.Binary, append(args, "--data-dir", r.server.Layout.Dirs[0])...)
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
	cmd := r.command("backup", "-")
	sum := sha256.New()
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
	var random [serverClients]rand.ChaCha8
	for i := range random {
		random[i].Seed(sha256.Sum256(fmt.Append(nil, count, i)))
	}
	return share(count/batchSize, serverClients, func(client int) error {
		raw := make([]byte, size*3/4)
		return r.server.postBatch(r.ctx, "SendMessageBatch", int(size)+50, func(request []byte, _ int) []byte {
			random[client].Read(raw)
			return append(base64.StdEncoding.AppendEncode(append(request, `"MessageBody":"`...), raw), '"')
		})
	})
}

// consume receives messages, and deletes all but one of each batch.
func (r *backupRun) consume(count int64) (err error) {
	for s := r.server; count > 0 && err == nil; count -= batchSize {
		var got []receipt
		got, err = s.receive(r.ctx)
		for i := 1; i < len(got) && err == nil; i++ {
			_, err = s.post(r.ctx, "DeleteMessage", fmt.Appendf(nil, `{"QueueUrl":%q,"ReceiptHandle":%q}`, s.queue, got[i].ReceiptHandle))
		}
	}
	return err
}
