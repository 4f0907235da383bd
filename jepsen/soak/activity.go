//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	roundTimeout = time.Minute
	// maxOverlap is how many seconds' worth of rounds may be in progress. Further ones are skipped, so that a stall causes no pile-up.
	maxOverlap = 15
)

// activity is a part of the load. Its rounds start at a fixed rate, and may overlap.
type activity struct {
	name      string
	perSecond float64
	round     func(ctx context.Context, n int) error

	mu        sync.Mutex
	completed int
	lastErr   error
}

// run starts rounds until stop is closed, and waits for them.
func (a *activity) run(ctx context.Context, stop <-chan struct{}) {
	var rounds errgroup.Group
	rounds.SetLimit(1 + int(maxOverlap*a.perSecond))
	defer rounds.Wait()

	due := time.Tick(time.Duration(float64(time.Second) / a.perSecond))
	for n := 0; ; n++ {
		select {
		case <-stop:
			return
		case <-due:
		}

		rounds.TryGo(func() error {
			ctx, cancel := context.WithTimeout(ctx, roundTimeout)
			defer cancel()
			err := a.round(ctx, n)

			a.mu.Lock()
			defer a.mu.Unlock()
			if err == nil {
				a.completed++
			} else {
				a.lastErr = err
			}
			return nil
		})
	}
}

// report prints what the activities have done. A plateau under a load that did not run would show nothing.
func report(activities []*activity) error {
	var failures []error
	fmt.Println()
	for _, a := range activities {
		planned := int(a.perSecond * duration.Seconds())
		fmt.Printf("%-12s %7d rounds", a.name, a.completed)
		if a.lastErr != nil {
			fmt.Printf("; last error: %.300q", a.lastErr)
		}
		fmt.Println()
		if a.completed < planned*4/5 {
			failures = append(failures, fmt.Errorf("%s: completed %d of %d rounds, want four fifths", a.name, a.completed, planned))
		}
	}
	return errors.Join(failures...)
}
