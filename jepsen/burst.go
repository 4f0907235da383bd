package jepsen

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"sqsd/wire"
)

// Bursts is a load in which all clients send large messages at once, and then all start to consume that backlog at once.
type Bursts struct {
	// Queue is used by no other clients.
	Queue   string
	Clients int
	// Sizes are the message sizes of successive bursts, in bytes.
	Sizes []int
	// Pause is the time between two bursts.
	Pause time.Duration
}

// sendsPerBurst is how many messages each client sends in a burst.
const sendsPerBurst = 3

// burst runs the load's bursts until ctx ends. It numbers their clients from firstID.
func (r *Running) burst(ctx context.Context, firstID int) error {
	b := r.load.Bursts
	together := func(work func(*Client) error) error {
		var all sync.WaitGroup
		failed := make([]error, b.Clients)
		for i := range b.Clients {
			all.Go(func() {
				c := r.newClient(firstID + i)
				defer c.Close()
				c.Timeout = max(c.Timeout, DefaultTimeout) // early retries would multiply the burst
				failed[i] = work(c)
			})
		}
		all.Wait()
		return errors.Join(failed...)
	}

	for round := 0; ; round++ {
		if err := together(func(c *Client) error { return b.send(ctx, c, round) }); err != nil {
			return err
		}
		if err := together(func(c *Client) error { return c.receiveAndDelete(ctx, b.Queue, r.load.Visibility, round) }); err != nil {
			return err
		}
		if err := sleep(ctx, b.Pause); err != nil {
			return err
		}
	}
}

func (b Bursts) send(ctx context.Context, c *Client, round int) error {
	for i := range sendsPerBurst {
		body := largeBody(b.Sizes[round%len(b.Sizes)], fmt.Sprintf("message %d of client %d", round*sendsPerBurst+i, c.id))
		if _, err := c.Call(ctx, &wire.SendMessageRequest{QueueRef: ref(b.Queue), NewMessage: wire.NewMessage{MessageBody: body}}); err != nil {
			return err
		}
	}
	return nil
}
