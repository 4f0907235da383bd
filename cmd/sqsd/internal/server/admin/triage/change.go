package triage

import (
	"cmp"
	"slices"

	"github.com/dustin/go-humanize/english"

	"sqsd/wire"
)

// Redrive starts a move task for the selected messages only.
//
// A move task takes positions, and a recreated queue reuses them. Redrive therefore looks for the newest selected message that is still
// in the queue. If that has its ID, all earlier positions belong to the same history.
func (do Do) Redrive(req *wire.StartMessageMoveTaskRequest, selection []wire.MessageRef) *wire.Error {
	if err := cmp.Or(checkSelection(selection), wire.Validate(req)); err != nil {
		return err
	}

	for ; len(selection) > 0; selection = selection[:len(selection)-1] {
		newest := selection[len(selection)-1]
		page, err := do.Peek(req.Source).WithoutScheduled()(newest.Position-1, 1)
		if err != nil {
			return err.(*wire.Error)
		}
		if len(page.Messages) == 1 && page.Messages[0].Position == newest.Position && page.Messages[0].Message.MessageID == newest.ID {
			break
		}
	}

	if len(selection) == 0 { // a task without positions would move all messages
		return invalid("Nothing was moved: the selected messages are no longer in the queue, or wait for a long delay.")
	}

	for _, m := range selection {
		req.Positions = append(req.Positions, m.Position)
	}
	_, err := do(req)
	return err
}

// Delete deletes those of the selected messages that are still in the queue, and returns their number. It works in batches, so after an
// error some messages may be deleted. It is idempotent.
func (do Do) Delete(queue string, selection []wire.MessageRef) (deleted int, err *wire.Error) {
	if err := checkSelection(selection); err != nil {
		return 0, err
	}
	for batch := range slices.Chunk(selection, wire.MaxBatchEntries) {
		resp, err := do(&wire.DiscardRequest{QueueRef: wire.QueueRef{QueueURL: queue, Name: queue}, Messages: batch})
		if err != nil && deleted > 0 {
			err = wire.Errorf(err.Code, "Stopped after deleting %d of %s: %s", deleted, english.Plural(len(selection), "message", ""), err.Text)
		}
		if err != nil {
			return deleted, err
		}
		deleted += len(resp.(*wire.BatchResponse).Successful)
	}
	return deleted, nil
}

func checkSelection(selection []wire.MessageRef) *wire.Error {
	if len(selection) == 0 || len(selection) > MaxSelected {
		return invalid("Select 1 to %d messages, not %d.", MaxSelected, len(selection))
	}

	previous := uint64(0)
	for _, m := range selection {
		if m.Position <= previous || !wire.IsMessageID(m.ID) {
			return invalid("Each selected message needs its ID and its position, in ascending order of position.")
		}
		previous = m.Position
	}
	return nil
}
