package sim

import (
	"time"

	"sqsd/sim/internal/engine"
)

func (p *process) isRunning() bool { return p.alive && !p.paused }

// pause stops the node for a while.
func (p *process) pause(d time.Duration) {
	if !p.isRunning() {
		return
	}
	p.paused, p.silentSince = true, p.world.Now()
	p.trace(engine.KindPause, 0)
	p.world.causes.update()
	p.printf("pauses for %v", d)
	p.world.record(Event{Kind: EventPause, Node: p.id, Until: p.world.Now() + d})
	boot := p.boot
	p.world.After(d, func() {
		if p.boot == boot && !p.staysFaulty {
			p.resume()
		}
	})
}

// suspend is a pause in which connections break.
func (p *process) suspend(d time.Duration) {
	if p.isRunning() {
		p.losesFrom = p.world.Now() + 3*(p.world.plan.link.Latency+p.world.plan.link.Jitter)
		p.pause(d)
	}
}

func (p *process) resume() {
	if !p.paused {
		return
	}
	p.paused, p.losesFrom, p.resumedAt = false, 0, p.world.Now()
	p.trace(engine.KindResume, uint64(len(p.backlog)))
	p.printf("resumes with %d pending events", len(p.backlog))
	p.world.record(Event{Kind: EventResume, Node: p.id})
	backlog := p.backlog
	p.backlog = nil
	for _, run := range backlog {
		p.after(0, run)
	}
}
