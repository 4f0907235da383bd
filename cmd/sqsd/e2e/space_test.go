//go:build unix

package e2e

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"

	"sqsd/jepsen/harness"
)

// smallDisk returns a directory on its own file system. Mounting needs root, or TEST_SUDO, which also forbids skipping the test.
func smallDisk(t *testing.T, size string) string {
	t.Helper()
	dir, usesSudo := t.TempDir(), os.Getenv("TEST_SUDO") == "1"
	asRoot := func(command ...string) error {
		if usesSudo {
			command = append([]string{"sudo", "-n"}, command...)
		}
		_, err := harness.Output(command[0], command[1:]...)
		return err
	}
	err := asRoot("mount", "-t", "tmpfs", "-o", fmt.Sprintf("uid=%d,size=%s", os.Getuid(), size), "tmpfs", dir)
	if err != nil && !usesSudo {
		fmt.Printf("skipped %s: a small disk needs Linux, and root or TEST_SUDO=1\n", t.Name()) // .ci/run shows such lines
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { must(t, asRoot("umount", dir)) })
	return dir
}

// noise is a message of 300 kB that does not compress.
func noise() *string {
	b := make([]byte, 225_000)
	rand.Read(b)
	return aws.String(base64.StdEncoding.EncodeToString(b))
}

// diskUse returns the disk space that the files in a directory use.
func diskUse(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		var s syscall.Stat_t
		if err == nil {
			err = syscall.Lstat(path, &s)
		}
		bytes += s.Blocks * 512
		return err
	}))
	return bytes
}

func TestNewNodeUsesLittleDiskSpace(t *testing.T) {
	dir := t.TempDir()
	p := startChild(t, "--data-dir", dir)
	p.waitReady(t)
	url := createQueue(t, p.client(), "q")
	for range 10 {
		send(t, p.client(), url, "hello")
	}
	p.wantStop(t)
	if size := diskUse(t, dir); size > 50<<20 {
		t.Errorf("the data directory takes %d bytes after ten messages", size)
	}
}

// Sends are rejected while the disk is nearly full, and resume without a restart once consumers have freed space.
func TestNearlyFullDiskRejectsOnlySends(t *testing.T) {
	skipIfShort(t)
	p := startChild(t, "--data-dir", filepath.Join(smallDisk(t, "64m"), "alone"), "--shards", "1")
	p.waitReady(t)
	client, producer, body := p.client(), p.client(func(o *sqs.Options) { o.RetryMaxAttempts = 1 }), noise()
	url := createQueue(t, client, "q")
	fill := func() (sent int) {
		for {
			_, err := producer.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: body})
			var refused smithy.APIError
			if errors.As(err, &refused) && strings.Contains(refused.ErrorMessage(), "low on disk space") {
				return sent
			}
			must(t, err)
			sent++
		}
	}
	for round := range 2 {
		sent := fill()
		if round == 0 && sent < 20 { // later the store may still be giving back the space of deleted messages
			t.Fatalf("the disk was full after %d messages", sent)
		}
		drain(t, client, url, sent)
		p.waitSends(t, client, url)
	}
	p.end(t, os.Kill)
}

func drain(t *testing.T, client *sqs.Client, url *string, messages int) {
	t.Helper()
	for messages > 0 {
		got, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
			QueueUrl: url, WaitTimeSeconds: 5, VisibilityTimeout: 2, MaxNumberOfMessages: 10,
		})
		must(t, err)
		for _, m := range got.Messages {
			_, err = client.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: m.ReceiptHandle})
			must(t, err)
			messages--
		}
	}
}

// fillDisk uses up all free space of a file system.
func fillDisk(t *testing.T, dir string) {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "other"))
	must(t, err)
	defer f.Close()
	for chunk := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(chunk)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

func TestNodeStartsOnAFullDisk(t *testing.T) {
	skipIfShort(t)
	const messages = 60
	disk := smallDisk(t, "512m")
	dir := filepath.Join(disk, "alone")
	p := startChild(t, "--data-dir", dir)
	p.waitReady(t)
	url, body := createQueue(t, p.client(), "q"), noise()
	for range messages {
		_, err := p.client().SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: body})
		must(t, err)
	}
	const ballast = 64 << 20 // its final size: tmpfs undoes an allocation that SIGKILL interrupts
	for deadline := time.Now().Add(waitLimit); diskUse(t, filepath.Join(dir, "ballast")) < ballast; {
		if time.Now().After(deadline) {
			t.Fatal("the ballast has not grown with what is stored")
		}
	}
	p.end(t, os.Kill)
	fillDisk(t, disk)
	p = startChild(t, "--data-dir", dir)
	p.waitReady(t)
	drain(t, p.client(), url, messages)
}

// A node with a full disk does no more harm than one that is down, and rejoins once the cluster's data fits on its disk.
func TestNodeWithFullDiskDoesNotBlockSendsAndRejoins(t *testing.T) {
	skipIfShort(t)
	const shards, messages = 1, 400 // twice what fits on the small disk
	m := newMembership(t, 3)
	m.Dirs[2] = filepath.Join(smallDisk(t, "64m"), "third")
	nodes := m.start(t, shards)
	url, body := createQueue(t, nodes[2].client(), "q"), noise()
	for i := range messages {
		start := time.Now()
		_, err := nodes[i%3].client().SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: body})
		if err != nil || harness.TooSlow(time.Since(start), 10*time.Second) {
			t.Fatalf("message %d: %v after %v", i, err, time.Since(start))
		}
	}
	nodes[2].waitLog(t, "the disk is full")
	drain(t, nodes[0].client(), url, messages)
	m.waitMembers(t, 2, shards, 1, 2, 4) // node 2 must know the new member before the next node is lost
	nodes[0].end(t, os.Kill)
	nodes[1].waitSends(t, nodes[1].client(), url) // this needs both remaining nodes
}

// waitSends waits until a send succeeds, and then removes the message.
func (p *child) waitSends(t *testing.T, client *sqs.Client, url *string) {
	t.Helper()
	for deadline := time.Now().Add(waitLimit); ; {
		_, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: aws.String("again")})
		if err == nil {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("no message is taken although all were deleted: %v; %s", err, p.stderr)
		}
	}
	got, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url})
	must(t, err)
	_, err = client.DeleteMessage(t.Context(), &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: got.Messages[0].ReceiptHandle})
	must(t, err)
}

func TestExpiredRestorePointsDoNotKeepTheirDiskFull(t *testing.T) {
	dir, p := smallDisk(t, "600k"), start(t, "--data-dir", shortDir(t)) // for two copies of the message
	p.waitReady(t)
	createQueue(t, p.client(), "jobs")
	_, err := p.client().SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: aws.String("jobs"), MessageBody: noise()})
	must(t, err)
	for range 2 {
		p.wantOutput(t, "backup --incremental --full "+dir, exitOK)
	}
	p.wantOutput(t, "backup --incremental --full --keep 1 "+dir, exitFailed, "no space left")
	p.wantOutput(t, "backup --incremental --full --keep 1 "+dir, exitOK)
}
