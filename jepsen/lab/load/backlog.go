package main

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"log"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"golang.org/x/sync/errgroup"

	"sqsd/jepsen/internal/traffic"
)

const bodyBytes = 25_000

// backlogBody returns the message with the given number. It is random, so that the nodes cannot compress it.
func backlogBody(number int) string {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(number))
	random := make([]byte, bodyBytes*3/4)
	rand.NewChaCha8(seed).Read(random)
	return fmt.Sprintf("%d %s", number, base64.StdEncoding.EncodeToString(random))[:bodyBytes]
}

// inEachShard divides a backlog among the shards, and concurrently calls work with each one's queue and the numbers of its messages.
func inEachShard(ctx context.Context, c *cluster, megabytes int, work func(context.Context, queue, []int) error) error {
	queues, err := c.createQueues(ctx, "backlog", visibilitySeconds)
	if err != nil {
		return err
	}

	start := time.Now()
	messages := megabytes * 1_000_000 / bodyBytes
	all, ctx := errgroup.WithContext(ctx)
	for shard, q := range queues {
		var numbers []int
		for number := shard; number < messages; number += len(queues) {
			numbers = append(numbers, number)
		}
		all.Go(func() error { return work(ctx, q, numbers) })
	}

	if err := all.Wait(); err != nil {
		return err
	}
	log.Printf("%d messages of the backlog in %.0f s", messages, time.Since(start).Seconds())
	return nil
}

func fill(ctx context.Context, c *cluster, megabytes int) error {
	return inEachShard(ctx, c, megabytes, func(ctx context.Context, q queue, numbers []int) error {
		for batch := range slices.Chunk(numbers, batchSize) {
			var entries []types.SendMessageBatchRequestEntry
			for _, n := range batch {
				entries = append(entries, types.SendMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(n)), MessageBody: aws.String(backlogBody(n))})
			}
			sent, err := q.client.SendMessageBatch(ctx, &sqs.SendMessageBatchInput{QueueUrl: q.url, Entries: entries})
			if err == nil {
				err = traffic.EntryError("SendMessageBatch", sent.Failed)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func drain(ctx context.Context, c *cluster, megabytes int) error {
	return inEachShard(ctx, c, megabytes, func(ctx context.Context, q queue, numbers []int) error {
		missing := map[int]bool{}
		for _, number := range numbers {
			missing[number] = true
		}

		for progress := time.Now(); len(missing) > 0; {
			bodies, err := traffic.Consume(ctx, q.client, q.url, waitSeconds)
			if err != nil {
				return err
			}

			for _, body := range bodies {
				label, _, _ := strings.Cut(body, " ")
				number, _ := strconv.Atoi(label)
				if body != backlogBody(number) {
					return fmt.Errorf("%s has a message that no fill sent: %.40q", *q.url, body)
				}
				delete(missing, number)
				progress = time.Now()
			}
			if time.Since(progress) > lostAfter {
				return fmt.Errorf("%s has lost %d of %d messages", *q.url, len(missing), len(numbers))
			}
		}
		return nil
	})
}
