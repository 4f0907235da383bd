package console

import (
	"net/http"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/replica"
	"sqsd/wire"
)

// pauseView is a queue's pause, with what it means for the oldest message.
type pauseView struct {
	admin.Pause
	Expires     time.Duration // until the oldest message reaches the end of its retention; 0 for an empty queue
	RisksExpiry bool
}

// pauseOf returns the pause of a queue whose oldest message was sent at a time, which is 0 if there is none.
func (c *Console) pauseOf(q *replica.QueueStatus, oldest wire.Time) pauseView {
	p := pauseView{Pause: admin.PauseOf(q, c.cfg.Now())}
	if oldest != 0 && q.Retention != 0 {
		p.Expires = c.timeUntil(oldest + q.Retention)
		p.RisksExpiry = p.Pause.RisksExpiry(-c.timeUntil(oldest), time.Duration(q.Retention)*time.Millisecond)
	}
	return p
}

// pausePage is the form that pauses a queue.
type pausePage struct {
	queueHead
	Duration string
}

func pauseQueue(v *visit, h *queueHead) page {
	f := &pausePage{*h, strings.TrimSpace(v.PostFormValue("duration"))}
	p := page{template: "pause", title: h.Name, data: f}
	if v.Method != http.MethodPost {
		return p
	}

	setting := "true"
	done := "paused"
	if v.PostFormValue("what") == "resume" {
		setting = "false"
		done = "resumed"
	} else if f.Duration != "" {
		d, err := value.Duration(f.Duration)
		if err != nil || d < time.Millisecond || d > wire.MaxPause {
			return p.withError(wire.BadValue("Duration", f.Duration, "It must be a duration of up to 365d, such as 15m or 2h."))
		}
		setting = d.String()
	}

	p.next = "queue?done=" + done + "&name=" + h.Name
	return p.withError(v.setPause(h.Name, setting))
}

func (v *visit) setPause(queue, setting string) *wire.Error {
	_, err := v.do(&wire.SetQueueAttributesRequest{QueueRef: ref(queue), Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: setting}}})
	return err
}
