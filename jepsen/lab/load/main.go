// Command load checks what clients of the AWS SDK for Go see while a command changes a cluster.
//
//	load -endpoint URL[,URL...] [flags] COMMAND...
//	load -endpoint URL[,URL...] [flags] -fill MB
//	load -endpoint URL[,URL...] [flags] -drain MB
//
// The first form sends, receives and deletes messages in every shard while the command runs. It fails if the command fails, an acknowledged
// message never arrives, too many calls fail despite the SDK's default retries, or a shard is unavailable for too long.
//
// -fill stores a backlog in other queues. -drain consumes it, and fails unless all messages of such a fill are intact.
//
// The access key is in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
package main

import (
	"context"
	"flag"
	"log"
	"strings"
	"time"
)

var (
	endpoints = flag.String("endpoint", "", "the nodes' `URLs`, separated by commas; a client moves to the next one after a failed attempt")
	caFile    = flag.String("ca", "", "the `file` with the CA of the nodes' certificates")
	shards    = flag.Int("shards", 8, "the cluster's --shards")
	maxErrors = flag.Int("max-errors", 0, "the number of calls that may fail after the SDK's retries")
	maxOutage = flag.Duration("max-outage", 2*time.Second, "the longest time for which a shard may acknowledge no send")
	fillMB    = flag.Int("fill", 0, "store a backlog of this many `megabytes`")
	drainMB   = flag.Int("drain", 0, "consume and verify a backlog of this many `megabytes`")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	log.SetPrefix("load: ")
	if *endpoints == "" || (flag.NArg() > 0) == (*fillMB > 0 || *drainMB > 0) {
		log.Fatal("usage: load -endpoint URL[,URL...] [flags] {COMMAND... | -fill MB | -drain MB}")
	}

	c, err := newCluster(strings.Split(*endpoints, ","), *caFile, *shards)
	switch ctx := context.Background(); {
	case err != nil:
	case *fillMB > 0:
		err = fill(ctx, c, *fillMB)
	case *drainMB > 0:
		err = drain(ctx, c, *drainMB)
	default:
		err = loadDuring(ctx, c, flag.Args())
	}
	if err != nil {
		log.Fatal(err)
	}
}
