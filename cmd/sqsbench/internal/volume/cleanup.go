package volume

import (
	"errors"
	"slices"
)

// Cleanup undoes the steps of a set-up, however far it got.
type Cleanup struct{ steps []func() error }

// Defer adds a step for Close.
func (c *Cleanup) Defer(step func() error) { c.steps = append(c.steps, step) }

// Close runs each step once, in reverse order.
func (c *Cleanup) Close() (err error) {
	for _, step := range slices.Backward(c.steps) {
		err = errors.Join(err, step())
	}
	c.steps = nil
	return err
}
