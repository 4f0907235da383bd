package copies

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"sqsd/cmd/sqsd/internal/inorder"
	"sqsd/wire"
)

// PolicyStore reads and writes the Policy attribute of queues, with the caller's permissions.
type PolicyStore interface {
	Policy(ctx context.Context, queue string) (policy string, exists bool, _ error)
	SetPolicy(ctx context.Context, queue, policy string) error
}

// Editor changes queue policies. SQS has no conditional write, so a concurrent editor can overwrite a change with a policy that it read
// earlier. An Editor therefore waits for such writes, and repeats its change until the policy stays the same. A much slower editor can
// still overwrite it, so callers check the queue's other subscriptions afterwards.
type Editor struct {
	Store PolicyStore
	// Exclusive skips the wait, for a store without other writers.
	Exclusive bool
	// AtOnce is how many queues may be edited concurrently. The default is one.
	AtOnce int
}

// Edit is the result for a queue whose policy was changed, or could not be.
type Edit struct {
	Queue string
	Err   error
}

const (
	minPause, maxPause = 50 * time.Millisecond, 2 * time.Second
	maxRounds          = 30
)

// ErrTryAgain is the error of a SetPolicy that may succeed later. The [Editor] then reads the policy again, because repeating the same
// write would undo what other clients have changed meanwhile.
var ErrTryAgain = errors.New("the request failed temporarily")

var errContended = errors.New("other clients keep changing the policy: try again")

// Allow applies [Grant] to some queues.
func (e Editor) Allow(ctx context.Context, topicARN string, queues ...string) []Edit {
	return e.Apply(ctx, queues, func(queue, policy string) (string, error) {
		return Grant(policy, queueBeside(topicARN, queue), topicARN)
	})
}

// Disallow applies [Revoke] to some queues.
func (e Editor) Disallow(ctx context.Context, topicARN string, queues ...string) []Edit {
	return e.Apply(ctx, queues, func(queue, policy string) (string, error) {
		queueARN := queueBeside(topicARN, queue)
		if revoked := Revoke(policy, queueARN, topicARN); revoked != policy {
			return revoked, nil
		}
		return policy, checkRevoked(policy, queueARN, topicARN)
	})
}

func queueBeside(topicARN, queue string) string {
	region, account, _, _ := wire.ParseTopicARN(topicARN)
	return wire.QueueARN(region, account, queue)
}

// Change returns a queue's new policy. It must be idempotent.
type Change func(queue, policy string) (string, error)

// Apply changes the policies of some queues. It skips missing queues and empty names.
func (e Editor) Apply(ctx context.Context, queues []string, change Change) (edits []Edit) {
	seen := map[string]string{}
	results := map[string]error{}
	pending := queues
	for round := 1; len(pending) > 0; round++ {
		var slowest time.Duration
		var unstable []string
		_ = inorder.Each(pending, e.AtOnce, func(queue string) func() error {
			start := time.Now()
			policy, wrote, err := e.step(ctx, queue, change)
			for errors.Is(err, ErrTryAgain) { // wrote stays set, since the failed write may have taken effect
				policy, _, err = e.step(ctx, queue, change)
			}
			took := time.Since(start)

			return func() error {
				slowest = max(slowest, took)

				// A policy is stable if it needs no change, and no other client has rewritten it since the last round.
				isStable := !wrote && (round == 1 || policy == seen[queue] || wire.SamePolicyText(policy, seen[queue]))
				seen[queue] = policy
				if err == nil && !isStable && round == maxRounds {
					err = errContended
				}
				if wrote || err != nil {
					results[queue] = err
				}
				if !isStable && err == nil && !e.Exclusive {
					unstable = append(unstable, queue)
				}
				return nil
			}
		})

		pending = unstable
		if len(pending) > 0 {
			pause := min(minPause+3*slowest, maxPause)
			select {
			case <-ctx.Done(): // the next read reports it
			case <-time.After(pause + rand.N(pause/2)): // the jitter separates editors that have collided
			}
		}
	}

	for _, queue := range queues {
		if err, found := results[queue]; found {
			edits = append(edits, Edit{queue, err})
			delete(results, queue)
		}
	}
	return edits
}

// step reads, changes and writes one policy.
func (e Editor) step(ctx context.Context, queue string, change Change) (policy string, wrote bool, _ error) {
	if queue == "" {
		return "", false, nil
	}
	before, exists, err := e.Store.Policy(ctx, queue)
	if err != nil || !exists {
		return "", false, err
	}

	if policy, err = change(queue, before); err != nil || policy == before {
		return before, false, err
	}
	return policy, true, e.Store.SetPolicy(ctx, queue, policy)
}
