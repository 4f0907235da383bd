// Package pace keeps a burst of requests from starving a node's other goroutines.
//
// Go's network poller and run queues are first in, first out. If thousands of clients send at once, a peer's heartbeat waits until all
// their requests are decoded, which can outlast an election timeout. A [Pacer] instead starts one batch of requests per pass of the poller
// and parks the others, which costs a fraction of decoding them. It never leaves a processor idle, because an idle one polls at once.
package pace

import (
	"runtime"
	"sync"

	"sqsd/wire"
)

const (
	// batchPerProcessor takes a few milliseconds to decode.
	batchPerProcessor = 32
	// calmBatches may start at once after a pass in which no request was parked, so that ordinary load is not paced.
	calmBatches = 5
)

// Pacer starts requests in batches. The resources of parked requests take turns.
type Pacer struct {
	batch int
	pass  func() // returns once the goroutines of all sockets that are ready now have been scheduled

	mu      sync.Mutex
	left    int  // of the current batch; 0 while requests are parked
	running bool // a goroutine runs refill
	lines   map[wire.Resource][]chan struct{}
	turns   []wire.Resource // the keys of lines
}

// New returns a pacer.
func New() *Pacer { return newPacer(batchPerProcessor*runtime.GOMAXPROCS(0), newPass()) }

func newPacer(batch int, pass func()) *Pacer {
	return &Pacer{batch: batch, pass: pass, left: batch, lines: map[wire.Resource][]chan struct{}{}}
}

// Wait returns when a request may start. The resource is a guess, and may be zero.
func (p *Pacer) Wait(r wire.Resource) {
	if turn := p.enter(r); turn != nil {
		<-turn
	}
}

func (p *Pacer) enter(r wire.Resource) (turn chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.running && p.left <= p.batch { // early, so that steady load is not parked
		p.running = true
		go p.refill()
	}

	if p.left > 0 {
		p.left--
		return nil
	}

	if p.lines[r] == nil {
		p.turns = append(p.turns, r)
	}
	turn = make(chan struct{})
	p.lines[r] = append(p.lines[r], turn)
	return turn
}

func (p *Pacer) refill() {
	for more := true; more; more = p.startBatch() {
		p.pass()
	}
}

// startBatch reports whether requests remain parked.
func (p *Pacer) startBatch() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left = p.batch
	if len(p.turns) == 0 {
		p.left *= calmBatches
	}

	for ; p.left > 0 && len(p.turns) > 0; p.left-- {
		r := p.turns[0]
		line := p.lines[r]
		close(line[0])
		p.turns = p.turns[1:]
		if len(line) == 1 {
			delete(p.lines, r)
		} else {
			p.lines[r] = line[1:]
			p.turns = append(p.turns, r)
		}
	}

	p.running = len(p.turns) > 0
	return p.running
}
