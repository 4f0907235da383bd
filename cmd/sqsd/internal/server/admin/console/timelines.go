package console

import (
	"slices"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
)

// timeline returns the timeline of a message in test mode, and otherwise nil.
func (c *Console) timeline(messageID string) *timeline.Timeline {
	if c.cfg.Test != nil {
		if t, found := c.cfg.Test.Timeline(messageID); found {
			return &t
		}
	}
	return nil
}

// maxTimelines limits the page of timelines.
const maxTimelines = 500

// timelinesPage lists the latest messages, including those that are no longer in a queue.
type timelinesPage struct {
	Latest []timeline.Timeline // newest first
	Total  int
}

func showTimelines(v *visit) page {
	all := v.cfg.Test.History()
	slices.Reverse(all)
	return page{template: "timelines", title: "Timelines", data: timelinesPage{all[:min(len(all), maxTimelines)], len(all)}}
}
