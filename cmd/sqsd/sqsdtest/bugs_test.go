package sqsdtest_test

import (
	"fmt"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/sqsdtest"
)

// bugs lists the bugs that fault injection must reveal.
var bugs = map[string]bug{
	"does a job twice": notIdempotent, "deletes first": deletesFirst, "trusts the visibility timeout": trustsTimeout,
	"ignores failed entries": ignoresFailed, "trusts the order": trustsOrder, "trusts the counters": trustsCounters,
	"stops at an empty answer": stopsAtEmpty, "gives up": givesUp, "leaves what is done": skipsDone,
	"remembers what is undone": remembersUndone,
}

const items, changes = 4, 3

// tryOut drains a queue with a buggy worker, and describes the resulting problem, if any.
func tryOut(t *testing.T, b bug, misbehave func(*sqsdtest.Server)) (wrong string) {
	t.Helper()
	s := sqsdtest.Start(t)
	client := sqs.NewFromConfig(s.Config(), func(o *sqs.Options) { o.RetryMaxAttempts = 1 }) // so that the workers see the errors
	w := &worker{bug: b, server: s, client: client, database: &database{map[string]state{}, map[string]int{}, map[string]int{}}}
	for name, url := range map[string]**string{"orders": &w.orders, "receipts": &w.receipts} {
		made, err := client.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name})
		if err != nil {
			t.Fatal(err)
		}
		*url = made.QueueUrl
	}
	var jobs []string
	for change := range changes {
		for item := range items {
			job := fmt.Sprintf("item%d %d", item, change+1)
			if _, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: w.orders, MessageBody: aws.String(job)}); err != nil {
				t.Fatal(err)
			}
			jobs = append(jobs, job)
		}
	}
	if b != trustsOrder { // only a sole worker would rely on order
		colleague := *w
		w.colleague = &colleague
	}
	misbehave(s)
	if !w.run(t.Context()) {
		return "the worker does not end"
	}
	return w.database.wrong(jobs, s)
}

// wrong reports a job that did not take effect exactly once, has no receipt, or is still in its queue.
func (d *database) wrong(jobs []string, s *sqsdtest.Server) string {
	receipts := map[string]bool{}
	for _, m := range s.Messages("receipts") {
		receipts[m.Body] = true
	}
	for _, job := range jobs {
		if n := d.sold[job]; n != 1 {
			return fmt.Sprintf("%q was done %d times", job, n)
		}
		if !receipts[job] {
			return fmt.Sprintf("%q has no receipt", job)
		}
	}
	for item, price := range d.prices {
		if price != changes {
			return fmt.Sprintf("%s has the price of change %d", item, price)
		}
	}
	if left := s.Messages("orders"); len(left) > 0 {
		return fmt.Sprintf("%d orders are left", len(left))
	}
	return ""
}

func chaos(seed int) func(*sqsdtest.Server) {
	return func(s *sqsdtest.Server) { s.Chaos(uint64(seed), sqsdtest.Rates{}) }
}

func TestChaosRevealsBugsThatFaultFreeServerHides(t *testing.T) {
	for name, b := range bugs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if wrong := tryOut(t, b, func(*sqsdtest.Server) {}); wrong != "" {
				t.Fatalf("without chaos %s", wrong)
			}
			for seed := range 100 {
				var wrong string
				t.Run(fmt.Sprint(seed), func(t *testing.T) { wrong = tryOut(t, b, chaos(seed)) })
				if wrong != "" {
					t.Logf("with seed %d %s", seed, wrong)
					return
				}
			}
			t.Error("100 seeds do not show it")
		})
	}
}

func TestWorkerWithoutBugsSurvivesChaos(t *testing.T) {
	for seed := range chaosSeeds() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			if wrong := tryOut(t, noBug, chaos(seed)); wrong != "" {
				t.Error(wrong)
			}
		})
	}
}
