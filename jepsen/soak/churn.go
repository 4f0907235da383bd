//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/testbed"
	"sqsd/wire"
)

// churnQueues creates a topic, a subscribed queue and its dead-letter queue, uses them and deletes them. The variants have coprime periods,
// so all their combinations occur.
func (l *load) churnQueues(ctx context.Context, n int) (err error) {
	kind := []string{"", ".fifo", "-fair"}[n%3]
	topic := fmt.Sprint("topic-", n, kind)
	queue := fmt.Sprint("queue-", n, kind)
	dead := fmt.Sprint("dead-", n, kind)
	defer func() { err = errors.Join(err, l.deleteAll(ctx, topic, dead, queue)) }()

	request := &sns.CreateTopicInput{Name: &topic}
	if wire.IsFIFO(topic) {
		request.Attributes = map[string]string{"FifoTopic": "true", "ContentBasedDeduplication": "true"}
	}
	err = errors.Join(l.createQueue(ctx, dead, "", ""), l.createQueue(ctx, queue, topic, dead), errorOf(l.sns.CreateTopic(ctx, request)))
	if err != nil {
		return err
	}

	subscription, err := l.subscribe(ctx, topic, queue)
	if err != nil {
		return err
	}

	abandoned, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	l.sqs.ReceiveMessage(abandoned, &sqs.ReceiveMessageInput{QueueUrl: &queue, WaitTimeSeconds: 20})
	go l.sqs.ReceiveMessage(context.WithoutCancel(ctx), &sqs.ReceiveMessageInput{QueueUrl: &dead, WaitTimeSeconds: 5}) // may outlast the queue

	if err := errors.Join(l.publish(ctx, topic, queue, "copy"), l.fill(ctx, queue)); err != nil {
		return err
	}

	if n%2 == 0 {
		err = errorOf(l.sns.Unsubscribe(ctx, &sns.UnsubscribeInput{SubscriptionArn: subscription.SubscriptionArn}))
	}
	switch n % 5 {
	case 0:
		err = errors.Join(err, errorOf(l.sqs.PurgeQueue(ctx, &sqs.PurgeQueueInput{QueueUrl: &queue})))
	case 1, 2:
		err = errors.Join(err, l.deadLetter(ctx, queue))
	}
	return err
}

// fill leaves a queue with visible and in-flight messages and, unless it is a FIFO queue, a delayed one.
func (l *load) fill(ctx context.Context, queue string) error {
	request := &sqs.SendMessageBatchInput{QueueUrl: &queue}
	for i := range 5 {
		id := new(fmt.Sprint(i))
		request.Entries = append(request.Entries, types.SendMessageBatchRequestEntry{Id: id, MessageBody: id, MessageGroupId: groupFor(queue)})
	}
	if !wire.IsFIFO(queue) {
		request.Entries[0].DelaySeconds = 900
	}
	return errors.Join(errorOf(l.sqs.SendMessageBatch(ctx, request)),
		errorOf(l.sqs.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &queue, VisibilityTimeout: 3600})))
}

// deadLetter receives messages until they move to the dead-letter queue.
func (l *load) deadLetter(ctx context.Context, queue string) error {
	request := &sqs.ReceiveMessageInput{QueueUrl: &queue, MaxNumberOfMessages: 2, VisibilityTimeout: 1}
	err := errorOf(l.sqs.ReceiveMessage(ctx, request))
	testbed.Sleep(ctx, 1100*time.Millisecond)
	request.MaxNumberOfMessages = 10
	return errors.Join(err, errorOf(l.sqs.ReceiveMessage(ctx, request)))
}

// deleteAll gets its own time, because what a slow round left behind would look like a leak.
func (l *load) deleteAll(ctx context.Context, topic string, queues ...string) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), roundTimeout)
	defer cancel()
	for _, queue := range queues {
		_, failed := l.sqs.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: &queue})
		if _, isGone := errors.AsType[*types.QueueDoesNotExist](failed); !isGone {
			err = errors.Join(err, failed)
		}
	}
	return errors.Join(err, errorOf(l.sns.DeleteTopic(ctx, &sns.DeleteTopicInput{TopicArn: new(topicARN(topic))})))
}

// churnUser adds a user who may only publish, uses and rotates the key, and removes the user.
func (l *load) churnUser(ctx context.Context, n int) (err error) {
	c := l.cluster
	name := fmt.Sprint("user-", n)
	defer func() { err = errors.Join(err, errorOf(c.changeUsers(ctx, userChange{Do: "RemoveUser", User: name}))) }()
	policy := fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Sid":"User%d","Effect":"Allow","Action":"sns:Publish","Resource":"*"}]}`, n)

	k, err := c.addUser(ctx, name, map[string]string{"name": name, "text": policy})
	if err != nil {
		return err
	}

	user := c.newClient(k)
	body, record := l.ledger.NewMessage(smallBytes)
	if err := record(user.publish(ctx, topic, standard, body)); err != nil {
		return err
	}

	if user.createQueue(ctx, name, "", "") == nil {
		return fmt.Errorf("%s created a queue without permission", name)
	}

	testbed.Sleep(ctx, 6*time.Second) // nodes note the use of keys every five seconds
	return errorOf(c.changeUsers(ctx, userChange{Do: "RotateKey", Key: k.ID, For: "1h"}))
}

// partingWords are the complete or truncated requests that a short-lived connection sends before it closes.
var partingWords = []string{
	"",
	"GET /health/ready HTTP/1.1\r\nHost: sqsd\r\n\r\n",
	"POST / HTTP/1.1\r\nHost: sq",
	"POST / HTTP/1.1\r\nHost: sqsd\r\nX-Amz-Target: AmazonSQS.SendMessage\r\nContent-Length: 100000\r\n\r\n{",
	"POST / HTTP/1.1\r\nHost: sqsd\r\nX-Amz-Target: AmazonSQS.ListQueues\r\nContent-Length: 2\r\n\r\n{}",
}

// churnConnection connects to a port of the steady node from a new loopback address, and closes or resets the connection.
func (c *cluster) churnConnection(ctx context.Context, n int) error {
	const i = steadyNode - 1
	address, words := c.Layout.Clients[i], partingWords[n%len(partingWords)]
	switch n % 7 {
	case 0:
		address = c.Admins[i]
	case 1:
		address, words = c.Layout.Peers[i], "" // like a TCP health check
	}

	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(n>>8), byte(n))}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()

	_, err = io.WriteString(conn, words)
	testbed.Sleep(ctx, rand.N(100*time.Millisecond))
	if n%2 == 0 {
		err = errors.Join(err, conn.(*net.TCPConn).SetLinger(0))
	}
	return err
}

// scrape requests what monitoring does. Each sample also scrapes the metrics of all nodes.
func (c *cluster) scrape(_ context.Context, n int) error {
	paths := []string{"/metrics", "/metrics/queues", "/queues?partial=true", "/topics?partial=true", "/queues/" + poison + "/messages"}
	return errorOf(c.get(steadyNode, paths[n%len(paths)]))
}

// operate runs an operator's command.
func (c *cluster) operate(_ context.Context, n int) error {
	points := filepath.Join(c.scratch, "points")
	if err := os.MkdirAll(points, 0o700); err != nil {
		return err
	}

	commands := [][]string{
		{"status"}, {"backup", filepath.Join(c.scratch, "backup.jsonl")}, {"doctor"}, {"backup", "--incremental", "--keep", "2", points},
	}
	command := commands[n%len(commands)]

	output, err := harness.Output(*testbed.Binary, append(command, "--data-dir", c.Layout.Dirs[steadyNode-1])...)
	if command[0] != "backup" && len(output) > 0 { // status and doctor fail when they report a restart
		return nil
	}
	return err
}
